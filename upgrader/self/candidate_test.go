package self

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/node"
)

func TestReplay_SkippedOnlyInFirstRunWithSameBinary(t *testing.T) {
	e := &Examiner{Node: &node.Node{Self: model.Member{ID: "n1", Image: "old"}}}
	for name, one := range map[string]struct {
		runs int
		row  model.Progress
		want bool
	}{
		"first run":              {1, model.Progress{ID: "n1", Image: "old"}, true},
		"later run":              {2, model.Progress{ID: "n1", Image: "old"}, false},
		"another binary is kept": {1, model.Progress{ID: "n1", Image: "older"}, false},
		"not in the upgrade":     {1, model.Progress{ID: "n2", Image: "old"}, false},
	} {
		if got := e.untouched(&model.Upgrade{Runs: one.runs, Members: []model.Progress{one.row}}); got != one.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}
