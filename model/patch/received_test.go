package patch

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
)

// patched returns the run with a number, in which the host has got some packages.
func patched(n, packages int) *model.Upgrade {
	work := &model.HostWork{Packages: make([]model.PackageChange, packages), After: model.Boot{ID: "b"}, Undo: &model.HostUndo{}}
	return &model.Upgrade{ID: fmt.Sprint(n), Archive: model.Archive{Hosts: &model.HostRun{Patch: true}},
		Members: []model.Progress{{ID: "a", Claimed: fmt.Sprintf("%03d", n), Host: work}}}
}

func recordOf(runs ...*model.Upgrade) (h Received) {
	for _, up := range runs {
		h = h.With(up, up.Members[0]).Bounded()
	}
	return h
}

func TestHost_Bounds(t *testing.T) {
	for packages, want := range map[int]int{1: ReceivedLimit, PackageLimit / 4: 4, 2 * PackageLimit: 2} {
		var runs []*model.Upgrade
		for n := range 40 {
			runs = append(runs, patched(n, packages), patched(n, packages))
		}
		if h := recordOf(runs...); len(h) != want || h[0].Run != "39" || h[1].Run != "38" {
			t.Errorf("with %d packages each: %d installations, want %d", packages, len(h), want)
		}
	}
}

func TestHost_BakeCoversEarlierTurns(t *testing.T) {
	baked := patched(2, 0)
	baked.Options.First = []string{"a"}
	baked.Bake = &model.Bake{Over: true, At: "003"}
	if h := recordOf(patched(1, 1), patched(4, 1), baked); len(h) != 2 || h[0].PassedBake != "" || h[1].PassedBake != "2" {
		t.Errorf("got %+v", h)
	}
}

func TestHost_LastUndoable(t *testing.T) {
	undo := patched(3, 1)
	undo.Archive.Hosts.Undo = true
	if in, _ := recordOf(patched(2, 1), patched(1, 1)).LastUndoable(); in.Run != "2" {
		t.Errorf("got %+v", in)
	}
	if in, found := recordOf(patched(2, 1), undo).LastUndoable(); found {
		t.Errorf("after an undo: %+v", in)
	}
}
