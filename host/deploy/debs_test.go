package deploy

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

func TestHolds_LowerVersionRefused(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		hosttest.FakeDpkg(h, "hold")
		hosttest.EditJSON(h, hosttest.FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Holds = []string{"app"} })
		m := manifest.Manifest{Services: []manifest.Service{{Name: "app", Debs: hosttest.AppDeb("0")}}}
		h.Fails(checkOffer(h.Context(), hosttest.WholeHost, m, []string{"app"}), "lower than 1")
		hosttest.EditJSON(h, hosttest.NewTree+".json", func(t *records.Tree) { t.Debs = hosttest.AppDeb("2") })
		next := manifest.Debs{Own: []deb.Package{hosttest.Must(deb.ParseControl([]byte("Package: plugin\nVersion: 1\nArchitecture: all\nDepends: app (>= 2)\n")))}}
		h.Fails(checkDebs(h.Context(), hosttest.FakeApp, next), "depends on app")
		h.Check(hosttest.FakeApp.SetCurrent(hosttest.NewImage))
		h.Check(checkDebs(h.Context(), hosttest.FakeApp, next))
	})
}

func TestInspect_LoadedModuleNotInPackage(t *testing.T) {
	const module = "/usr/lib/modules/back.so"
	fakehost.Each(t, map[string]string{"/usr/lib/other.so": "", module: "not adopted"}, func(h *fakehost.Host, want string) {
		hosttest.FakeAdoption(h)
		hosttest.FakeDpkg(h, "hold")
		_, owned, _ := strings.Cut(h.Name(), "/")
		h.Prints("dpkg-query --listfiles", owned)
		pids := []int{h.Process(fakehost.Process{Maps: module})}
		var in host.Inspection
		p := instance.NewProver(hosttest.FakeApp, hosttest.Must(hosttest.FakeApp.ReadCurrent()))
		h.Check(addLeftBehind(h.Context(), p, &in, pids, records.Tree{Debs: hosttest.AppDeb("2")}))
		hosttest.WantFindings(h, in.Findings, want)
	})
}
