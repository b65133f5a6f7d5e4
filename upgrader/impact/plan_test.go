package impact

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestPlan_LargeCluster(t *testing.T) {
	p := picture(sample.Rollout())
	for i := range largeSize {
		id := fmt.Sprint("o", i)
		p.Members[id] = model.Member{ID: id, Observer: true}
		p.Upgrade.Members = append(p.Upgrade.Members, model.Progress{ID: id, Step: model.StepWaiting})
	}
	if made := planOf(p, "n2", true); len(made.members) != 1 || made.members[0].ID != "n3" || made.first != made.report/(largeSize+3) {
		t.Errorf("between turns: %+v", made)
	}
	p.Upgrade = sample.Turn(p.Upgrade, "o0", model.StepLeaving)
	if made := planOf(p, "n2", true); len(made.members) != 2 || made.leaving != "o0" {
		t.Errorf("in an observer's turn: %+v", made)
	}
}
