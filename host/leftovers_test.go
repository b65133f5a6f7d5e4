package host_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestSwitch_KeepsLeftoversThatMatter(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		future := fmt.Sprint("-", time.Now().Add(time.Hour).UnixNano())
		idle, used, written, cached := records.Spare(hosttest.Library)+future, records.Spare(hosttest.Program)+future, records.Spare(hosttest.Library)+"-1", records.Spare(hosttest.Library)+"-2"
		h.Files(idle+"/a", used, written+"/a", written+"/b/", cached+"/__pycache__/a.pyc")
		h.Process(fakehost.Process{Exe: used})
		fakehost.Equal(h, hosttest.Must(deploy.Switch(h.Context(), hosttest.WholeHost, "app", hosttest.NewImage)), host.Result{})
		fakehost.Equal(h, []bool{disk.Exists(idle), disk.Exists(used), disk.Exists(written), disk.Exists(cached)}, []bool{false, true, true, false})
	})
}

func TestRelease_Repeated(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		h.AsNobody(func() { _, err := adopt.Release(h.Context(), "", "app"); h.Fails(err, "release the service as root") })
		h.Says(fmt.Sprint(hosttest.Must(adopt.Release(h.Context(), "", "app"))), "may still read files")
		fakehost.Equal(h, []bool{disk.IsLink(hosttest.Program), disk.IsLink(hosttest.OldTree + hosttest.Program), disk.Exists(hosttest.NewTree), disk.Exists(records.TreesDir + "/.app.released")}, []bool{false, true, false, false})
		fakehost.Equal(h, hosttest.Must(adopt.Release(h.Context(), "", "app")), nil)
		_, err := adopt.Release(h.Context(), "", "app")
		h.Fails(err, `no service "app"`)
	})
}
