package deploy

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/service/instance"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
)

func TestHolds_LowerVersionRefused(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		FakeDpkg(h, "hold")
		EditJSON(h, FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Holds = []string{"app"} })
		m := manifest.Manifest{Services: []manifest.Service{{Name: "app", Debs: AppDeb("0")}}}
		h.Fails(checkOffer(h.Context(), WholeHost, m, []string{"app"}), "lower than 1")
		EditJSON(h, NewTree+".json", func(t *records.Tree) { t.Debs = AppDeb("2") })
		next := manifest.Debs{Own: []deb.Package{Must(deb.ParseControl([]byte("Package: plugin\nVersion: 1\nArchitecture: all\nDepends: app (>= 2)\n")))}}
		h.Fails(checkDebs(h.Context(), FakeApp, next), "depends on app")
		h.Check(FakeApp.SetCurrent(NewImage))
		h.Check(checkDebs(h.Context(), FakeApp, next))
	})
}

func TestInspect_LoadedModuleNotInPackage(t *testing.T) {
	const module = "/usr/lib/modules/back.so"
	fakehost.Each(t, map[string]string{"/usr/lib/other.so": "", module: "not adopted"}, func(h *fakehost.Host, want string) {
		FakeAdoption(h)
		FakeDpkg(h, "hold")
		_, owned, _ := strings.Cut(h.Name(), "/")
		h.Prints("dpkg-query --listfiles", owned)
		pids := []int{h.Process(fakehost.Process{Maps: module})}
		var in host.Inspection
		p := instance.NewProver(FakeApp, Must(FakeApp.ReadCurrent()))
		h.Check(addLeftBehind(h.Context(), p, &in, pids, records.Tree{Debs: AppDeb("2")}))
		WantFindings(h, in.Findings, want)
	})
}
