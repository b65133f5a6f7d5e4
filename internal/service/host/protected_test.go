package host

import (
	"os"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/host/system"
	"github.com/theseusd/theseus/staging"
)

func TestCheckProtected_OwnersAndLinks(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files("/home/file", "/link -> /home/file")
		h.Check(os.Chown("/home", 65534, 0))
		h.Fails(CheckProtected("", "/link"), "can change /home")
		h.AsNobody(func() { h.Check(CheckProtected("", "/link")) })
	})
}

func TestRoot_KeepsAwayFromWholeHost(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		enabledDebian(h)
		beginInstallation(h)
		fakehost.Equal(h, must(Enable(h.Context(), "/tmp")), nil)
		fakehost.Equal(h, service{"/tmp", "app"}.enableHelper(h.Context()), nil)
		fakehost.Equal(h, must(OpenLocal(Config{Root: "/tmp"}).installing(h.Context())), false)
		fakehost.Equal(h, h.Calls(), "")
	})
}

func TestPinHostKeys_ForgetsListsOfOldKeys(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files(system.ConfigFile, hostListsFile)
		h.Check(PinHostKeys("", []string{newKey(h.T).Public()}))
		must(wholeHost.followHostKeys(nil))
		fakehost.Equal(h, exists(hostListsFile), false)
		h.AsNobody(func() { fakehost.Equal(h, must(RelayKeys(h.Context(), Config{}, nil)), nil) }) // without a new list, no helper is needed
	})
}

func TestRelayKeys_SkipsServiceWithoutKeys(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		fakehost.Equal(h, must(RelayKeys(h.Context(), Config{Trust: func() (staging.Trust, error) { return staging.Trust{}, nil }}, nil)), nil)
	})
}

func TestAsPinnedMember_SameName(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeRegistration(h, "app", "drain: echo $THESEUS_MEMBER")
		for _, c := range [][2]string{{"n1", ""}, {"n1", ""}, {"n2", "pinned to n1"}} {
			_, err := OpenLocal(Config{Member: c[0]}).AsPinnedMember("app", "")
			h.Fails(err, c[1])
		}
	})
}
