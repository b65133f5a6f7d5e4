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

func TestAsPinnedMember_RootNamesRegisteredService(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeRegistration(h, "app", "drain: echo $THESEUS_MEMBER")
		fakeRegistration(h, "other", "drain: /bin/script")
		first := OpenLocal(Config{Member: "chosen"})
		_, err := first.AsPinnedMember("app", "")
		h.Fails(err, "pinned to "+must(os.Hostname()))

		h.Check(os.WriteFile("/etc/theseus/config.yaml", []byte("name: n1\nlisten: :8092"), 0o644))
		_, err = first.AsPinnedMember("app", "")
		h.Fails(err, "pinned to n1")
		fakehost.Equal(h, must(first.AsPinnedMember("other", "")).config.Member, "n1")
		must(OpenLocal(Config{Member: "n1"}).AsPinnedMember("app", ""))

		h.Check(os.Chmod("/etc/theseus/config.yaml", 0o666))
		fakehost.Equal(h, must(first.AsPinnedMember("other", "")).config.Member, must(os.Hostname()))

		s := service{name: "app"} // the helper of commit 94553c6a pinned its first caller's name
		h.Check(os.MkdirAll(s.dir(), 0o755))
		h.Check(writeJSON(s.file(memberFile), "chosen"))
		must(first.AsPinnedMember("app", ""))
	})
}
