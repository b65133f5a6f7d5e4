package adopt

import (
	"fmt"
	"os"
	"testing"

	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestUndo_RestoresRecordsAndTrees(t *testing.T) {
	type testCase struct{ files []string }
	fakehost.Each(t, map[string]testCase{"added path": {[]string{hosttest.Tool + "*"}}, "new first tree": {[]string{hosttest.Tool + "*", hosttest.Library + "/new.so"}}}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Files(c.files...)
		hosttest.PutJSON(h, hosttest.FakeApp.File(records.StateFile), records.State{Kept: hosttest.NewImage})
		before := hosttest.Must(hosttest.FakeApp.View())
		h.Files("/healthy=test ! -L " + hosttest.Tool)
		_, err := fakePlan(hosttest.Tool).Adopt(h.Context())
		h.Fails(err, "after its paths were replaced")
		fakehost.Equal(h, hosttest.Must(hosttest.FakeApp.View()), before)
		fakehost.Equal(h, hosttest.Must(hosttest.FakeApp.Installed()), []string{hosttest.OldImage, hosttest.NewImage})
		fakehost.Equal(h, disk.IsLink(hosttest.Tool), false)
		fakehost.Equal(h, hosttest.Must(tree.Changes(hosttest.NewTree, hosttest.FakeApp.Index(hosttest.NewImage))), nil)
		fakehost.Equal(h, disk.IsLink(hosttest.NewTree+hosttest.Tool), len(c.files) == 1) // an amended tree links to its neighbour again
	})
}

func TestUndo_KeepsUnrelatedTrees(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		h.Files(hosttest.OldTree + hosttest.Library + "/changed")
		h.Check(adopter{Service: hosttest.FakeApp, earlier: hosttest.Must(hosttest.FakeApp.ReadFinished())}.dropAdded(hosttest.OldImage))
		h.Says(fmt.Sprint(hosttest.Must(deploy.Drift(h.Context(), hosttest.WholeHost, "app"))), "changed")
	})
}

func TestUndo_BeforeAnyChange(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		a, saved := adopter{Service: hosttest.FakeApp, earlier: hosttest.Must(hosttest.FakeApp.ReadFinished())}, hosttest.Must(takeSnapshot(hosttest.FakeApp))
		before := hosttest.Must(os.Lstat(hosttest.FakeApp.File(records.CurrentLink)))
		hosttest.Must(a.undo(h.Context(), saved))
		fakehost.Equal(h, os.SameFile(before, hosttest.Must(os.Lstat(hosttest.FakeApp.File(records.CurrentLink)))), true)
	})
}
