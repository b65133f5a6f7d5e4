package adopt

import (
	"cmp"
	"testing"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// While the first instance is tried, only the other units are held.
func TestRelease_Held(t *testing.T) {
	fakehost.Each(t, map[string]string{"stopped": hosttest.AppUnit, "tried": hosttest.WebUnit}, func(h *fakehost.Host, held string) {
		hosttest.FakeAdoption(h)
		h.Files(hosttest.FakeApp.DataHold().File(held))
		_, err := Release(h.Context(), "", "app")
		h.Fails(err, "is kept stopped")
		fakehost.Equal(h, disk.Exists(hosttest.FakeApp.File(records.AdoptionFile)), true)
	})
}

func TestAdopt_Held(t *testing.T) {
	type testCase struct{ service, unit, file, err string }
	fakehost.Each(t, map[string]testCase{
		"the same files": {},
		"another unit":   {unit: hosttest.WebUnit, err: "app is kept stopped"},
		"other files":    {file: hosttest.Program + "=new", err: "app is kept stopped"},
		"lost records":   {file: "-" + hosttest.FakeApp.Dir(), err: "app is kept stopped"},
		"another name":   {service: "shop", err: "app.service is kept stopped for the migration of another service"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		m := hosttest.Must(hosttest.FakeApp.ReadCurrent()).Manifest
		m.Unit = cmp.Or(c.unit, m.Unit)
		h.Files(hosttest.FakeApp.DataHold().File(hosttest.AppUnit), c.file)
		a := adopter{Plan: Plan{Manifest: m}, Service: records.Service{Name: cmp.Or(c.service, "app")}}
		a.earlier, _ = a.ReadAdoption()
		h.Fails(a.checkHold(), c.err)
	})
}
