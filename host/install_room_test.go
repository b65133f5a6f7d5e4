package host_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

func TestCheckRoom_LeavesMargin(t *testing.T) {
	fixture{T: t}.wantProblem(disk.CheckRoom(t.TempDir(), 8e9<<20), model.Refused, "needs 9000000004 MiB")
}

func TestInstallOffer_FullDiskOrTreeInUse(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		f, file := unitPackage(h)
		hosttest.FakeAdoption(h)
		hosttest.EditJSON(h, hosttest.FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Keys = []string{f.key.Public()} })
		pkg, image := strings.NewReader(h.Read(file)), f.imageOf(file)
		o := hosttest.Must(deploy.OpenOffer(h.Context(), hosttest.WholeHost, pkg, pkg.Size(), nil))
		o.Open = func(string) (*staging.Package, error) { return nil, syscall.ENOSPC }
		h.Fails(deploy.InstallOffer(h.Context(), hosttest.WholeHost, o), "became full")
		hosttest.PutJSON(h, hosttest.FakeApp.File(records.StateFile), records.State{Intent: &records.Intent{From: hosttest.OldImage, To: image}})
		h.Check(deploy.InstallOffer(h.Context(), hosttest.WholeHost, o))
		h.Files("-" + hosttest.FakeApp.File(records.StateFile))
		h.Check(f.install(file))
		fakehost.Equal(h, hosttest.Must(hosttest.FakeApp.Tree(image)).Image, image)
	})
}
