package host_test

import (
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/service/deploy"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

func TestCheckRoom_LeavesMargin(t *testing.T) {
	fixture{T: t}.wantProblem(disk.CheckRoom(t.TempDir(), 8e9<<20), model.Refused, "needs 9000000004 MiB")
}

func TestInstallOffer_FullDiskOrTreeInUse(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		f, file := unitPackage(h)
		FakeAdoption(h)
		EditJSON(h, FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Keys = []string{f.key.Public()} })
		pkg, image := strings.NewReader(h.Read(file)), f.imageOf(file)
		o := Must(deploy.OpenOffer(h.Context(), WholeHost, pkg, pkg.Size(), nil))
		o.Open = func(string) (*staging.Package, error) { return nil, syscall.ENOSPC }
		h.Fails(deploy.InstallOffer(h.Context(), WholeHost, o), "became full")
		PutJSON(h, FakeApp.File(records.StateFile), records.State{Intent: &records.Intent{From: OldImage, To: image}})
		h.Check(deploy.InstallOffer(h.Context(), WholeHost, o))
		h.Files("-" + FakeApp.File(records.StateFile))
		h.Check(f.install(file))
		fakehost.Equal(h, Must(FakeApp.Tree(image)).Image, image)
	})
}
