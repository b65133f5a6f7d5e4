package patch

import (
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// givePackages creates one file for each package.
func givePackages(h *fakehost.Host, files map[string]string) []string {
	for name, file := range files {
		h.Files(file, "/var/lib/dpkg/info/"+name+".list="+file+"\n")
	}
	return slices.Sorted(maps.Keys(files))
}

func TestLinks_OutlastTheProcess(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		hosttest.FakeRegistration(h, "app")
		names := givePackages(h, map[string]string{"server": "/opt/postgres", "lib": "/usr/lib/lib.so", "jq": "/opt/jq", "lvm2": "/opt/lvm",
			"extension": "/opt/postgresql/15/lib/a.so"})
		h.Files(system.PatchDir+"/", "/var/lib/dpkg/info/lvm2.triggers=activate-noawait update-initramfs")
		pid := h.Process(fakehost.Process{Unit: hosttest.AppUnit, Exe: "/opt/postgres", Maps: "/usr/lib/lib.so"})
		h.Unit(hosttest.AppUnit)
		h.Check(wholeHost.rememberLinks(h.Context(), names))
		h.Files(fmt.Sprint("-/proc/", pid))
		h.Unit(hosttest.AppUnit, fakehost.Failed)
		links := hosttest.Must(wholeHost.Links(h.Context(), "", names))
		fakehost.Equal(h, links.Daemons["app"], host.Link{Own: []string{"extension", "server"}, Loaded: []string{"lib"}})
		fakehost.Equal(h, links.Boot, []string{"lvm2"})
	})
}

func TestOldCode_AllPackages(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		packages := map[string]string{"cron": "/opt/cron", "zlib": "/usr/lib/libz.so.1.3", "jq": "/opt/jq"}
		givePackages(h, packages)
		h.Unit("cron.service")
		h.Process(fakehost.Process{Unit: "cron.service", Exe: "/opt/cron (deleted)", Maps: "/usr/lib/libz.so.1.2.13 (deleted)"})
		n := hosttest.Must(wholeHost.needs(h.Context(), nil))
		fakehost.Equal(h, hosttest.Must(wholeHost.oldCode(h.Context(), n, packages)), []string{"cron", "zlib"})
	})
}
