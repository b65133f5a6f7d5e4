package host

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
)

func TestSwitch_KeepsLeftoversThatMatter(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		future := fmt.Sprint("-", time.Now().Add(time.Hour).UnixNano())
		idle, used, written, cached := spare(library)+future, spare(program)+future, spare(library)+"-1", spare(library)+"-2"
		h.Files(idle+"/a", used, written+"/a", written+"/b/", cached+"/__pycache__/a.pyc")
		h.Process(fakehost.Process{Exe: used})
		fakehost.Equal(h, must(wholeHost.Switch(h.Context(), "app", newImage)), Result{})
		fakehost.Equal(h, []bool{exists(idle), exists(used), exists(written), exists(cached)}, []bool{false, true, true, false})
	})
}

func TestRelease_Repeated(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		h.AsNobody(func() { _, err := Release(h.Context(), "", "app"); h.Fails(err, "release the service as root") })
		h.Says(fmt.Sprint(must(Release(h.Context(), "", "app"))), "may still read files")
		fakehost.Equal(h, []bool{isLink(program), isLink(oldTree + program), exists(newTree), exists(fakeApp.releasedDebs())}, []bool{false, true, false, false})
		fakehost.Equal(h, must(Release(h.Context(), "", "app")), nil)
		_, err := Release(h.Context(), "", "app")
		h.Fails(err, `no service "app"`)
	})
}
