package turn

import (
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

func TestMixedUndo_NewestIsUndone(t *testing.T) {
	for undone, want := range map[string]int{"": 0, "patch1": 0, "patch2": 0, "patch3": 1} {
		plans := map[string]*hostPlan{"a": {}, "b": {HostWork: model.HostWork{Packages: []model.PackageChange{{Name: "kv"}}}}}
		plans["a"].addUndo(host.WayBack{Run: undone})
		plans["b"].addUndo(host.WayBack{Run: "patch2"})
		if found := mixedUndo(plans, nil); len(found) != want {
			t.Errorf("a has undone %q, and b would undo patch2: got %v", undone, found)
		}
	}
}
