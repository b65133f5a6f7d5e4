package installer

import (
	"errors"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

var libUpdate = []model.PackageChange{{Name: "lib", From: "1", To: "2", Security: true}}

func aptPatch(h *fakehost.Host) pkgmgr.Patch {
	h.Debian()
	h.Files("/patch/repository/lib.deb=deb")
	return pkgmgr.Patch{Dir: "/patch", Manager: apt.Manager{}}
}

func TestFiles_OfInstalledPackagesOnly(t *testing.T) {
	type testCase struct {
		manager pkgmgr.Manager
		query   string
	}
	fakehost.Each(t, map[string]testCase{"apt": {apt.Manager{}, "--listfiles -- lib:amd64"}, "dnf": {dnf.Manager{}, "--list -- lib"}}, func(h *fakehost.Host, c testCase) {
		aptPatch(h)
		h.RedHat()
		h.Prints("dpkg-query binary:Package", "not-installed lib:i386", "installed lib:amd64")
		files, err := c.manager.Files(h.Context(), libUpdate)
		h.Check(err)
		fakehost.Equal(h, files["/usr/lib/lib.so"], true)
		h.Says(h.Calls(), c.query)
		files, err = c.manager.Files(h.Context(), []model.PackageChange{{Name: "new"}})
		h.Check(err)
		fakehost.Equal(h, files, nil)
	})
}

func TestManager_DnfOnlyWithoutApt(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		for _, step := range []struct {
			file, named string
			dnf         bool
		}{{"", "", false}, {"/usr/bin/dnf", "", true}, {"", "apt", false}, {"/usr/bin/apt-get", "", false}, {"", "dnf", true}} {
			h.Files(step.file)
			fakehost.Equal(h, Manager(system.Config{PackageManager: step.named}) == dnf.Manager{}, step.dnf)
		}
	})
}

func TestCheck_NoPackageManager(t *testing.T) {
	fakehost.Each(t, map[string]pkgmgr.Manager{"apt": apt.Manager{}, "dnf": dnf.Manager{}}, func(h *fakehost.Host, m pkgmgr.Manager) {
		fakehost.Equal(h, errors.Is(m.Check(h.Context()), errors.ErrUnsupported), true)
	})
}
