package host_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/service/adopt"
	"github.com/theseusd/theseus/internal/service/deploy"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
)

func TestSwitch_KeepsLeftoversThatMatter(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		future := fmt.Sprint("-", time.Now().Add(time.Hour).UnixNano())
		idle, used, written, cached := records.Spare(Library)+future, records.Spare(Program)+future, records.Spare(Library)+"-1", records.Spare(Library)+"-2"
		h.Files(idle+"/a", used, written+"/a", written+"/b/", cached+"/__pycache__/a.pyc")
		h.Process(fakehost.Process{Exe: used})
		fakehost.Equal(h, Must(deploy.Switch(h.Context(), WholeHost, "app", NewImage)), host.Result{})
		fakehost.Equal(h, []bool{disk.Exists(idle), disk.Exists(used), disk.Exists(written), disk.Exists(cached)}, []bool{false, true, true, false})
	})
}

func TestRelease_Repeated(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		h.AsNobody(func() { _, err := adopt.Release(h.Context(), "", "app"); h.Fails(err, "release the service as root") })
		h.Says(fmt.Sprint(Must(adopt.Release(h.Context(), "", "app"))), "may still read files")
		fakehost.Equal(h, []bool{disk.IsLink(Program), disk.IsLink(OldTree + Program), disk.Exists(NewTree), disk.Exists(records.TreesDir + "/.app.released")}, []bool{false, true, false, false})
		fakehost.Equal(h, Must(adopt.Release(h.Context(), "", "app")), nil)
		_, err := adopt.Release(h.Context(), "", "app")
		h.Fails(err, `no service "app"`)
	})
}
