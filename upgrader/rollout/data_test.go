package rollout

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestLeftover_ContractMigration(t *testing.T) {
	completed := sample.Bringing(model.PhaseFinished, sample.Form, sample.Index)
	completed.Completed = true
	checked := sample.Bringing(model.PhaseFinished, sample.Form, sample.Index)
	checked.Completed, checked.Again = true, Attempts
	tidied := sample.Bringing(model.PhaseFinished, sample.Form, sample.Index, sample.Tidy)
	tidied.Completed = true
	for name, one := range map[string]struct {
		before  *model.Upgrade
		next    model.Phase
		leading bool
		want    fsm.Op
	}{
		"next upgrade staged":                {completed, model.PhaseStaged, true, fsm.OpJobMigrate},
		"next upgrade staged, on a follower": {completed, model.PhaseStaged, false, ""},
		"next upgrade started":               {completed, model.PhaseChecking, true, ""},
		"final check failed repeatedly":      {checked, model.PhaseStaged, true, fsm.OpJobMigrate},
		"contract migration done":            {tidied, model.PhaseStaged, true, ""},
		"previous upgrade not completed":     {sample.Bringing(model.PhaseFinished, sample.Form, sample.Index), model.PhaseStaged, true, ""},
	} {
		if a := Leftover(one.before, one.next, Observed{Leading: one.leading}); a.Op != one.want {
			t.Errorf("%s: %+v", name, a)
		}
	}
}
