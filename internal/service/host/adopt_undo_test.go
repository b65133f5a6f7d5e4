package host

import (
	"fmt"
	"os"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/model"
)

func TestUndo_LiftsHoldOfAddedPath(t *testing.T) {
	d := onDebian(t)
	must(d.adopt(d.build("1.0.0")))
	before := d.held()
	d.write(d.root+tool, "old tool")
	d.write(d.root+"/var/lib/dpkg/info/lib.list", tool+"\n")
	_, err := d.adopt(d.buildWith("1.1.0", d.withTool, "check", `echo >> "$THESEUS_ROOT`+tool+`"`))
	d.wantProblem(err, model.Refused, "was written during the adoption")
	if got := d.held(); got != before {
		t.Errorf("held: %q, want %q", got, before)
	}
}

func TestUndo_RestoresRecordsAndTrees(t *testing.T) {
	type testCase struct{ files []string }
	fakehost.Each(t, map[string]testCase{"added path": {[]string{tool + "*"}}, "new first tree": {[]string{tool + "*", library + "/new.so"}}}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		h.Files(c.files...)
		putJSON(h, fakeApp.file(stateFile), state{Kept: newImage})
		before := must(fakeApp.view())
		h.Files("/healthy=test ! -L " + tool)
		_, err := fakePlan(tool).Adopt(h.Context())
		h.Fails(err, "after its paths were replaced")
		fakehost.Equal(h, must(fakeApp.view()), before)
		fakehost.Equal(h, must(fakeApp.installed()), []string{oldImage, newImage})
		fakehost.Equal(h, isLink(tool), false)
		fakehost.Equal(h, must(tree.Changes(newTree, fakeApp.index(newImage))), nil)
		fakehost.Equal(h, isLink(newTree+tool), len(c.files) == 1) // an amended tree links to its neighbour again
	})
}

func TestUndo_KeepsUnrelatedTrees(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		h.Files(oldTree + library + "/changed")
		h.Check(adopter{service: fakeApp, earlier: must(fakeApp.adopted())}.dropAdded(oldImage))
		h.Says(fmt.Sprint(must(wholeHost.Drift(h.Context(), "app"))), "changed")
	})
}

func TestUndo_BeforeAnyChange(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		a, saved := adopter{service: fakeApp, earlier: must(fakeApp.adopted())}, must(fakeApp.snapshot())
		before := must(os.Lstat(fakeApp.file(currentLink)))
		must(a.undo(h.Context(), saved))
		fakehost.Equal(h, os.SameFile(before, must(os.Lstat(fakeApp.file(currentLink)))), true)
	})
}
