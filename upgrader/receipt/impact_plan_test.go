package receipt

import (
	"fmt"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestPlan_LargeCluster(t *testing.T) {
	p := picture(sample.Rollout())
	for i := range largeSize {
		id := fmt.Sprint("o", i)
		p.Members[id] = model.Member{ID: id, Observer: true}
		p.Default().Members = append(p.Default().Members, model.Progress{ID: id, Step: model.StepWaiting})
	}
	if made := planOf(p, "n2", true); len(made.members) != 1 || made.members[0].ID != "n3" || made.first != made.report/(largeSize+3) {
		t.Errorf("between turns: %+v", made)
	}
	p.Runs = []*model.Upgrade{sample.Turn(p.Default(), "o0", model.StepLeaving)}
	if made := planOf(p, "n2", true); len(made.members) != 2 || !slices.Equal(made.leaving, []string{"o0"}) {
		t.Errorf("in an observer's turn: %+v", made)
	}
}

// A member that restarts at the same moment would not see the outage.
func TestPlan_WaveIsProbedFromOutside(t *testing.T) {
	p, wave := picture(sample.Rollout()), []string{"a", "x", "y", "z"}
	var turns []model.Turn
	for _, id := range wave {
		p.Members[id] = model.Member{ID: id, Observer: true}
		p.Default().Members = append(p.Default().Members, model.Progress{ID: id, Step: model.StepLeaving})
		turns = append(turns, model.Turn{Member: id, Wave: 1})
	}
	p.Default().Turn, p.Default().MoreTurns = &turns[0], turns[1:]
	if made := planOf(p, "n3", true); !slices.Equal(made.leaving, wave) || made.turns != len(wave) {
		t.Errorf("the member before the wave: %+v", made)
	}
	for _, id := range wave {
		if probers := Probers(p.Default(), id); !slices.Equal(probers, []string{"n3"}) || planOf(p, id, true).leaving != nil {
			t.Errorf("%s is probed by %v, and probes %v", id, probers, planOf(p, id, true).leaving)
		}
	}
}
