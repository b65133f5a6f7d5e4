package ledger

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func (p *Picture) readHolds(v *fsm.View) (err error) {
	if p.Holds, err = v.Holds(); err != nil {
		return err
	}
	schedules, err := v.PatchSchedules()
	for _, s := range schedules {
		if s.Options != nil && s.Options.RequireApproval {
			p.Approving = append(p.Approving, s.PatchSchedule)
		}
	}
	return err
}

// HoldsOf returns the blackouts and the alerts on the hosts that wait for their turns in a run.
func (p Picture) HoldsOf(up *model.Upgrade, now time.Time) []lease.RunHold {
	if p.Holds.Empty() || up.Phase != model.PhaseRolling || up.Stop {
		return nil
	}
	return p.Holds.Of(up, p.Estate(), now)
}

// HoldsOnStart returns the blackouts and the alerts that a run would meet if it were started with these options.
func (p Picture) HoldsOnStart(run *model.Upgrade, o model.Options, at time.Time) []lease.RunHold {
	if p.Holds.Empty() {
		return nil
	}
	up := *run
	up.Options = o
	up.Members = rollout.RowsOf(&up, p.Members, p.Origin, o.Exclude, Stamp())
	return p.Holds.Of(&up, p.Estate(), at)
}

// DueHolds is like HoldsOf, without the hosts that wait for the first ones anyway.
func (p Picture) DueHolds(up *model.Upgrade, now time.Time) (due []lease.RunHold) {
	for _, h := range p.HoldsOf(up, now) {
		baked := up.Bake != nil && (up.Bake.Over || up.Bake.Passed >= spec.BakeTime(up.Options))
		if len(up.Options.First) > 0 && !baked {
			h.Hosts = lists.Without(h.Hosts, func(id string) bool { return !slices.Contains(up.Options.First, id) })
		}
		if len(h.Hosts) > 0 {
			due = append(due, h)
		}
	}
	return due
}

// Held reports whether a run has no open turn, and waits for a blackout or an alert.
func (p Picture) Held(up *model.Upgrade, now time.Time) bool {
	return up.Turn == nil && len(p.DueHolds(up, now)) > 0
}

// Active is like rollout.Active, and knows that a held run is not.
func (p Picture) Active(up *model.Upgrade, now time.Time) bool {
	return rollout.Active(up, now) && !p.Held(up, now)
}
