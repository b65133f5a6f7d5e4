package rootcall

import (
	"encoding/json"
	"net"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

func TestCheckDirectAccess_User(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		h.Check(os.Chmod(hosttest.FakeApp.Dir(), 0o777))
		h.AsNobody(func() {
			h.Fails(checkDirectAccess(hosttest.FakeApp, records.Adoption{RunAs: "root"}), "run as the user root")
			h.Check(checkDirectAccess(hosttest.FakeApp, records.Adoption{RunAs: "nobody"}))
		})
	})
}

func TestFrozen_OldListHasUnknownFixes(t *testing.T) {
	var a Response
	a.Frozen.Packages = []model.PackageChange{{Name: "lib", From: "1", To: "2"}}
	if got := a.frozen(false).Fixes; len(got) != 1 || got[0].Unknown == "" {
		t.Errorf("got %v, want unknown ids", got)
	}
}

// answerStatus plays a root helper whose host has a platform.
func answerStatus(l net.Listener, platform string) {
	answerAll(l, Response{Level: HelperLevel, Status: model.HostStatus{Platform: platform}})
}

func answerAll(l net.Listener, a Response) {
	for {
		conn, err := l.Accept()
		if err != nil {
			return
		}
		json.NewDecoder(conn).Decode(new(Request))
		json.NewEncoder(conn).Encode(a)
		conn.Close()
	}
}

func TestPackageManager_ClosedSettings(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files("/usr/bin/apt-get*", "/usr/bin/dnf*", "/run/", system.ConfigFile+"=package-manager: dnf")
		h.Check(os.Chmod(system.ConfigFile, 0o600))
		c := Open(host.Config{})
		byRoot, _ := c.local.Status(h.Context()) // it fails later, on this empty host
		l := hosttest.Must(net.Listen("unix", host.HelperSocket))
		defer l.Close()
		h.Check(os.Chmod(host.HelperSocket, 0o666))
		go answerStatus(l, byRoot.Platform)
		h.AsNobody(func() {
			fakehost.Equal(h, patch.Platform(hosttest.Must(c.Status(h.Context())).Platform).HasRPMs(), true)
			fakehost.Equal(h, hosttest.Must(c.PackageManager(h.Context())) == dnf.Manager{}, true)
		})
	})
}

func TestDrift_HelperDiesOnce(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		h.Files("/run/")
		l := hosttest.Must(net.Listen("unix", host.HelperSocket))
		defer l.Close()
		h.Check(os.Chmod(host.HelperSocket, 0o666))
		go func() {
			if first, err := l.Accept(); err == nil {
				first.Close()
			}
			answerStatus(l, "")
		}()
		h.AsNobody(func() {
			_, err := Open(host.Config{}).Drift(h.Context(), hosttest.FakeApp.Name)
			h.Check(err)
		})
	})
}

func TestExchange_RefusalNeedsNoPackage(t *testing.T) {
	client, helper := net.Pipe()
	go func() {
		defer helper.Close()
		json.NewDecoder(helper).Decode(new(Request))
		json.NewEncoder(helper).Encode(Response{Kind: model.Refused})
	}()
	pkg := strings.NewReader("a package")

	a, err := exchange(client, Request{}, pkg)

	if err != nil || a.Kind != model.Refused {
		t.Errorf("got %q, %v; want the refusal", a.Kind, err)
	}
	if int64(pkg.Len()) != pkg.Size() {
		t.Error("sent a package that the helper had not asked for")
	}
}
