//go:build !race || sweep

package simulation

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// harass lets up to ticks pass, with up to n of the events. Most fall between the grant of a turn and its claim.
func (o *operator) harass(ticks, n int, events ...string) {
	o.stress.noisy = true
	defer func() { o.stress.noisy = false }()
	for ; ticks > 0 && !o.upgradeOver(); ticks-- {
		unclaimed := o.Default().Turn != nil && !o.Default().Turn.Claimed
		if n > 0 && (oneIn(o.rng, 16) || unclaimed && oneIn(o.rng, 4)) {
			n--
			o.cause(pick(o.rng, events...))
		}
		o.wait()
	}
}

// cause is inject with further events. Requests go straight to the log, as if they had passed their checks just before.
func (o *operator) cause(event string) {
	if o.upgradeOver() {
		return
	}
	ask := func(op fsm.Op, body any) { _ = o.apply(admin, fsm.New(op, body)) } // the trace shows a refusal
	switch id := o.Default().ID; event {
	case "old disk": // also in the member's turn
		m := o.target()
		o.note("fault old-disk", m.id)
		m.image, m.armed = oldImage, model.Verdict{}
		o.stop(m, tick)
	case "start":
		o.startUpgrade()
		if r := o.current; r.absence > 0 { // an excluded member catches up only after its next start
			o.stop(o.members[r.victim], r.absence)
		}
	case "bare stop":
		ask(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: id})
	case "pause":
		ask(fsm.OpUpgradePause, fsm.UpgradePause{ID: id, By: admin})
	case "resume":
		ask(fsm.OpUpgradeResume, fsm.UpgradeRef{ID: id})
	case "rollback":
		ask(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: id, By: admin})
	default:
		o.inject(event)
	}
}

func (w *world) upgradeOver() bool {
	up := w.Default()
	return w.failure != nil || up == nil || up.Completed && len(rollout.Unfinished(up, model.Contract, model.Task)) == 0
}

// settle waits until the upgrade is over or needs the operator, or until reached returns true.
func (o *operator) settle(reached func() bool) {
	began, moved, lines := time.Now(), time.Now(), len(o.trace)
	for ; o.failure == nil && (o.upgradeOver() || !reached()); o.wait() {
		if len(o.trace) > lines {
			moved, lines = time.Now(), len(o.trace)
		}
		switch {
		case time.Since(moved) > stallLimit && o.allUp() && (o.upgradeOver() || o.needsOperator()):
			return
		case time.Since(began) > runLimit+time.Duration(len(o.members))*time.Minute:
			o.fail("the upgrade neither ends nor needs the operator: %+v", report.Waiting(o.Picture, o.Picture.Default()))
		}
	}
}

func never() bool { return false }

func (w *world) needsOperator() bool {
	up := w.Default()
	fellBack := func(row model.Progress) bool { return row.Step == model.StepFailed || row.Step == model.StepReverted }
	switch {
	case up.Turn != nil:
		return false
	case up.Paused != nil, up.Phase == model.PhaseStaged, rollout.Stalled(w.job()):
		return true
	case w.job() != nil && w.job().State == model.JobFailed && up.Phase != model.PhaseChecking:
		return true
	case up.Stop, up.Rollback != "":
		return false
	case up.Phase == model.PhaseFinished:
		migrated := up.Options.Mode == model.ModeBackground && len(rollout.Unfinished(up, model.Expand, model.Migrate)) == 0
		return migrated || up.Options.Hold || w.current.flaw == failsStart || slices.ContainsFunc(up.Members, fellBack)
	}
	return up.Phase == model.PhaseFailed
}

// conclude takes the upgrade to its end without further faults.
func (o *operator) conclude() {
	var without []string
	for o.settle(never); !o.upgradeOver(); o.settle(never) {
		if o.decisions++; o.decisions > 12+2*len(o.current.migrations) {
			o.fail("no end after %d decisions", o.decisions)
		}
		o.checkFailed()
		without = append(without, o.moveOn()...)
	}
	floor := o.Cluster.Floor
	for _, m := range o.members {
		excused := slices.Contains(without, m.id) || o.current.absence > 0 && m.index == o.current.victim
		below := func(m *member) bool { return floor != "" && release.Older(versionOf(m.image), floor) }
		switch {
		case o.failure != nil:
		case o.Default() != nil && (m.image != newImage && !excused || o.Cluster.Version != versionOf(newImage)):
			o.fail("completed at %s, and %s runs %s", o.Cluster.Version, m.id, m.image)
		case o.Default() == nil && o.votes(m) && below(o.leader) && !below(m):
			o.fail("%s leads, below the floor %s", o.leader.id, floor)
		}
	}
}

// moveOn takes a decision that moves the upgrade toward its end. It returns the members that a completion leaves out.
func (o *operator) moveOn() (without []string) {
	up, ref := o.Default(), fsm.UpgradeRef{ID: o.Default().ID}
	switch finished := up.Phase == model.PhaseFinished; {
	case up.Paused != nil:
		o.must(fsm.OpUpgradeResume, ref)
	case rollout.MovesBack(up) && oneIn(o.rng, 3):
		o.must(fsm.OpRollbackCancel, ref)
	case o.job() != nil && o.job().State == model.JobFailed:
		o.must(fsm.OpJobTrigger, fsm.JobAsk{ID: o.job().ID})
	case rollout.Stalled(o.job()):
		o.stress.hangs--
		o.must(fsm.OpJobPace, fsm.JobPace{ID: o.job().ID})
	case finished && !up.Completed && (len(rollout.Unfinished(up, model.Expand, model.Migrate)) > 0 || oneIn(o.rng, 4)):
		o.must(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: up.ID, By: admin})
	case finished:
		for _, m := range o.members {
			if m.image != newImage {
				without = append(without, m.id)
			}
		}
		o.must(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: up.ID, Version: up.Archive.Version, Without: without})
	case o.decisions < 6 && up.Runs < 4 && !oneIn(o.rng, 4):
		o.cause("start")
	default:
		o.must(fsm.OpUpgradeClear, ref)
	}
	return without
}

// checkFailed checks that no member of a failed upgrade runs the build that it was reverted from.
func (w *world) checkFailed() {
	up := w.Default()
	if up.Phase != model.PhaseFailed {
		return
	}
	for _, row := range up.Members {
		rolledBack := up.Back == model.BackDone && rollout.Included(row)
		if w.member(row.ID).image != oldImage && (rolledBack || w.current.flaw == failsStart) {
			w.fail("%s still runs the new build", row.ID)
		}
	}
	if floor := w.Cluster.Floor; up.Back == model.BackDone && floor != "" && floor != up.From {
		w.fail("rolled back, and the floor is %s", floor)
	}
}
