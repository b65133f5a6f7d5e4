package receipt

import (
	"math"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// approvalOf returns the audit entry that started or scheduled an upgrade, or that set the patch schedule.
func approvalOf(v *fsm.View, u model.Upgrade) (model.Approval, error) {
	acts, err := fsm.Past{View: v}.ActsOf(model.AuditUpgrade, 0, math.MaxInt) // the trail is bounded
	if err != nil {
		return model.Approval{}, err
	}
	for _, approves := range []func(model.Act) bool{
		func(a model.Act) bool { return a.At == u.Started },
		func(a model.Act) bool { return a.At == rollout.ScheduleState(&u).Made },
		func(a model.Act) bool { return a.At <= u.Started && kind.Of(&u).ApprovedBy(&u, a) },
	} {
		if i := slices.IndexFunc(acts, approves); i >= 0 {
			return model.Approval{Actor: acts[i].Actor, At: acts[i].At, Index: acts[i].Index}, nil
		}
	}
	return model.Approval{}, nil
}

// overridesOf names the team's controls that a run was told to ignore.
func overridesOf(o model.Options) (names []string) {
	for _, name := range []string{model.IgnoreAlerts, model.IgnoreBlackout, model.IgnoreUnapproved, model.IgnoreData} {
		if slices.Contains(o.Ignore, name) {
			names = append(names, name)
		}
	}
	return names
}
