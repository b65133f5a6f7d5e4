package host_test

import (
	"os"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/staging"
)

func TestCheckProtected_OwnersAndLinks(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files("/home/file", "/link -> /home/file")
		h.Check(os.Chown("/home", 65534, 0))
		h.Fails(disk.CheckProtected("", "/link"), "can change /home")
		h.AsNobody(func() { h.Check(disk.CheckProtected("", "/link")) })
	})
}

func TestPinHostKeys_ForgetsListsOfOldKeys(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files(system.ConfigFile, system.PatchDir+"/"+records.KeyListsFile)
		h.Check(hostpatch.PinHostKeys("", []string{hosttest.NewKey(h.T).Public()}))
		h.Check(hostpatch.OpenLocal(host.Config{}).FollowHostKeys(h.Context(), nil))
		fakehost.Equal(h, disk.Exists(system.PatchDir+"/"+records.KeyListsFile), false)
		h.AsNobody(func() {
			fakehost.Equal(h, hosttest.Must(rootcall.Open(host.Config{}).RelayKeys(h.Context(), nil)), nil)
		}) // without a new list, no helper is needed
	})
}

func TestRelayKeys_SkipsServiceWithoutKeys(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		fakehost.Equal(h, hosttest.Must(rootcall.Open(host.Config{Trust: func() (staging.Trust, error) { return staging.Trust{}, nil }}).RelayKeys(h.Context(), nil)), nil)
	})
}

func TestAsPinnedMember_RootNamesRegisteredService(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeRegistration(h, "app", "drain: echo $THESEUS_MEMBER")
		hosttest.FakeRegistration(h, "other", "drain: /bin/script")
		first := records.OpenLocal(host.Config{Member: "chosen"})
		_, err := first.AsPinnedMember("app", "")
		h.Fails(err, "pinned to "+hosttest.Must(os.Hostname()))

		h.Check(os.WriteFile("/etc/theseus/config.yaml", []byte("name: n1\nlisten: :8092"), 0o644))
		_, err = first.AsPinnedMember("app", "")
		h.Fails(err, "pinned to n1")
		fakehost.Equal(h, hosttest.Must(first.AsPinnedMember("other", "")).Member, "n1")
		hosttest.Must(records.OpenLocal(host.Config{Member: "n1"}).AsPinnedMember("app", ""))

		h.Check(os.Chmod("/etc/theseus/config.yaml", 0o666))
		fakehost.Equal(h, hosttest.Must(first.AsPinnedMember("other", "")).Member, hosttest.Must(os.Hostname()))

		s := records.Service{Name: "app"} // the helper of commit 94553c6a pinned its first caller's name
		h.Check(os.MkdirAll(s.Dir(), 0o755))
		h.Check(disk.WriteJSON(s.File(records.MemberFile), "chosen"))
		hosttest.Must(first.AsPinnedMember("app", ""))
	})
}
