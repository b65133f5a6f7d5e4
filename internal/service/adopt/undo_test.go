package adopt

import (
	"fmt"
	"os"
	"testing"

	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/service/deploy"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/service/tree"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
)

func TestUndo_RestoresRecordsAndTrees(t *testing.T) {
	type testCase struct{ files []string }
	fakehost.Each(t, map[string]testCase{"added path": {[]string{Tool + "*"}}, "new first tree": {[]string{Tool + "*", Library + "/new.so"}}}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		h.Files(c.files...)
		PutJSON(h, FakeApp.File(records.StateFile), records.State{Kept: NewImage})
		before := Must(FakeApp.View())
		h.Files("/healthy=test ! -L " + Tool)
		_, err := fakePlan(Tool).Adopt(h.Context())
		h.Fails(err, "after its paths were replaced")
		fakehost.Equal(h, Must(FakeApp.View()), before)
		fakehost.Equal(h, Must(FakeApp.Installed()), []string{OldImage, NewImage})
		fakehost.Equal(h, disk.IsLink(Tool), false)
		fakehost.Equal(h, Must(tree.Changes(NewTree, FakeApp.Index(NewImage))), nil)
		fakehost.Equal(h, disk.IsLink(NewTree+Tool), len(c.files) == 1) // an amended tree links to its neighbour again
	})
}

func TestUndo_KeepsUnrelatedTrees(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		h.Files(OldTree + Library + "/changed")
		h.Check(adopter{Service: FakeApp, earlier: Must(FakeApp.ReadFinished())}.dropAdded(OldImage))
		h.Says(fmt.Sprint(Must(deploy.Drift(h.Context(), WholeHost, "app"))), "changed")
	})
}

func TestUndo_BeforeAnyChange(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		FakeAdoption(h)
		a, saved := adopter{Service: FakeApp, earlier: Must(FakeApp.ReadFinished())}, Must(takeSnapshot(FakeApp))
		before := Must(os.Lstat(FakeApp.File(records.CurrentLink)))
		Must(a.undo(h.Context(), saved))
		fakehost.Equal(h, os.SameFile(before, Must(os.Lstat(FakeApp.File(records.CurrentLink)))), true)
	})
}
