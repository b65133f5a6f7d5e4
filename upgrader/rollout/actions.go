package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
)

// This file builds the actions of the tables' rows. A command's Note becomes a line of the
// transcript.

func do(e Effect) func(Situation) Action {
	return func(v Situation) Action {
		a := Action{Do: e}
		switch e {
		case HandOver:
			a.To = v.successor()
		case StepAside:
			a.To = v.stepAsideTarget()
		case Prove:
			a.To = v.canary()
		case Survey:
			a.To = v.waiting().ID
		case AskHealth:
			a.To = v.turn.Member
		}
		return a
	}
}

func move(to model.Phase) func(Situation) Action {
	return func(v Situation) Action {
		return v.moveTo(to, "", string(to))
	}
}

func beginRolling(v Situation) Action {
	remark := v.kind().Checked(v.U, v.Members) // only a patch has one, whose lines always have events
	return v.moveTo(model.PhaseRolling, "", cmp.Or(remark, string(model.PhaseRolling)))
}

func (v Situation) moveTo(to model.Phase, final, note string) Action {
	return Action{Op: fsm.OpUpgradeMove, Body: fsm.UpgradeMove{
		ID: v.U.ID, From: v.U.Phase, To: to, Final: final, Note: note}}
}

// endRun finishes the upgrade after verification or migration, and fails it in any other case.
func endRun(v Situation) Action {
	to, final := model.PhaseFailed, v.failure()
	switch succeeded := v.U.Phase == model.PhaseMigrating || v.U.Phase == model.PhaseVerifying && allVerified(v); {
	case succeeded && v.any(spec.LeftBehind):
		final += "; the other hosts are done"
	case succeeded:
		to, final = model.PhaseFinished, v.kind().Finished(v.U, v.Members, append(v.leftOut(), Unadopted(v.U)...))
	}
	return v.moveTo(to, final, string(to)+": "+final)
}

// leftOut returns the names of the members that are excluded or do not run the target.
func (v Situation) leftOut() (names []string) {
	for _, p := range v.U.Members {
		if !Included(p) || !v.arrivedAt(p) {
			names = append(names, v.name(p.ID))
		}
	}
	return append(names, Unselected(v.U)...)
}

// Unselected returns a placeholder name for the hosts outside a run's selector, or nil if it has none.
func Unselected(u *model.Upgrade) []string {
	if len(u.Options.On) == 0 {
		return nil
	}
	return []string{fmt.Sprintf("those outside %.200s", u.Options.More[model.OptionOn])}
}

// failure returns one line with the members and reasons that failed the upgrade.
func (v Situation) failure() string {
	if o := v.U.Outage; outageReturned(v) && v.U.Phase == model.PhaseRolling {
		return o.Failure
	}
	why := slices.Concat(v.Apart, v.U.Lost)
	if v.U.Proof != nil {
		why = append(why, v.U.Proof.Findings...)
	}
	for _, p := range v.whole.Members {
		switch {
		case p.Step == model.StepFailed, p.Step == model.StepReverted && v.U.Phase != model.PhaseReverting:
			if text := v.name(p.ID) + ": " + p.Reason; !slices.Contains(why, text) { // skip duplicates: the canary test may have reported the same reason
				why = append(why, text)
			}
		case v.U.Phase == model.PhaseChecking && len(p.Findings) > 0, spec.LeftBehind(p):
			if names := v.sharingFindings(p); names != "" {
				why = append(why, names+": "+strings.Join(p.Findings, ", "))
			}
		case v.U.Phase == model.PhaseChecking && p.Checked != v.U.Runs:
			why = append(why, v.name(p.ID)+": no answer from "+v.kind().OwnCheck+" within "+timetext.Span(Limit(v.U)))
		case v.U.Phase == model.PhaseVerifying && !p.Verified:
			why = append(why, v.name(p.ID)+": not verified within "+timetext.Span(Limit(v.U))+unhealthyThere(v.Members[p.ID]))
		}
	}
	why = slices.Compact(why) // a host has a row for each of its services
	if v.U.NoReturn != nil && v.U.Phase == model.PhaseReverting {
		return strings.Join(append(why, NoReturnText(v.U)), "; ")
	}
	if expandFailed(v) {
		why = append(why, v.Job.Action+": "+v.Job.Error)
		if v.Job.OfService() != nil { // the error has only one line of its output
			why = append(why, "see `theseus jobs log "+v.Job.ID+"`")
		}
	}
	if v.U.Phase == model.PhaseChecking && allChecked(v) && needsBackup(v) {
		why = append(why, "no backup could be made within "+timetext.Span(Limit(v.U))+v.obstacleSuffix())
	}
	if v.U.Phase == model.PhaseChecking && allChecked(v) && len(why) == 0 && !DataChecked(v.whole) {
		why = append(why, "the checks of the migrations did not end within "+timetext.Span(Limit(v.U))+v.obstacleSuffix())
	}
	if len(why) == 0 && canaryPending(v) {
		why = append(why, "the check that "+v.name(v.canary())+" works did not end within "+timetext.Span(Limit(v.U))+v.obstacleSuffix())
	}
	if len(why) == 0 && v.waiting() == nil {
		why = append(why, "leadership could not be handed over to an upgraded member within "+timetext.Span(Limit(v.U)))
	}
	if len(why) == 0 && v.Answered != nil {
		why = v.grantBlockers()
	}
	if len(why) == 0 {
		why = append(why, "no member could get the turn within "+timetext.Span(Limit(v.U))+v.obstacleSuffix())
	}
	if lost := unrevertable(v); len(lost) > 0 && v.U.Options.OnFailure == model.OnFailureRollback {
		why = append(why, "not rolled back, because the previous binary is missing on "+strings.Join(lost, ", "))
	}
	if v.U.NoReturn != nil {
		why = append(why, "nothing was reverted: "+NoReturnText(v.U))
	}
	switch {
	case v.U.Phase != model.PhaseChecking, v.U.Outage.BarsRollback():
	case v.U.Job != "" || len(v.U.Migrated) > 0:
		why = append(why, "nothing was restarted, but an expand migration may have changed data")
	case v.U.Runs == 1:
		why = append(why, "nothing was changed")
	}
	return v.outagePrefix() + strings.Join(why, "; ")
}

// grantBlockers describes the members whose silence blocked the next turn, or the lack of a quorum that
// would result.
func (v Situation) grantBlockers() (why []string) {
	if !v.kind().RestartsMember {
		return []string{"no host could get the turn within " + timetext.Span(Limit(v.U)) + ": " + v.obstacle()}
	}
	if short := v.quorumShortfall(); short != "" {
		return []string{short}
	}
	for _, id := range v.silent() {
		why = append(why, v.name(id)+": did not answer for "+timetext.Span(Limit(v.U))+", so no member could restart")
	}
	return why
}

// obstacleSuffix returns the recorded obstacle of the current wait as a suffix for a sentence, or "".
func (v Situation) obstacleSuffix() string {
	w := v.U.Wait
	if w.Why == "" || w.For != WaitKey(v.U, v.Open) {
		return ""
	}
	return ": " + w.Why
}

func (v Situation) name(id string) string {
	if m, known := v.Members[id]; known && m.Name != "" {
		return m.Name
	}
	return id
}

func clear(v Situation) Action {
	return Action{Op: fsm.OpUpgradeClear, Body: fsm.UpgradeRef{ID: v.U.ID}}
}

func complete(v Situation) Action {
	a := v.whole.Archive
	return Action{Op: fsm.OpUpgradeComplete, Body: fsm.UpgradeComplete{ID: v.U.ID, Version: a.Version, Note: "completed: " + v.kind().Completed(a, v.Gate)}}
}

func skip(v Situation) Action {
	id := v.waitingAtTarget().ID
	return Action{Op: fsm.OpUpgradeSkip, Body: fsm.UpgradeMember{
		ID: v.U.ID, Member: id, Note: v.name(id) + ": skipped, it runs " + v.U.Archive.Version + " already"}}
}

// TurnBack begins a rollback of every member that no longer runs its original image.
func TurnBack(v Situation) Action {
	c := fsm.UpgradeRevert{ID: v.U.ID, From: v.U.Phase, Going: v.rowsToRevert(), Note: legacy.RollingBack + service.Origin(v.whole)}
	if v.U.Rollback != "" {
		c.Note += ", asked by " + v.U.Rollback
	} else {
		c.Cause = v.failure()
		c.Note += ": " + c.Cause
	}
	return Action{Op: fsm.OpRollbackBegin, Body: c}
}

// rowsToRevert returns the keys of the rows that no longer run their original image. It includes hosts that have
// failed and are still faulty. It also includes hosts that have recovered from a failed revert: they get no
// turn, but the rollback clears their failure.
func (v Situation) rowsToRevert() []string {
	ids := []string{}
	for _, p := range v.whole.Members {
		u := v.unit(p)
		if Included(p) && (!u.Released && u.Image != p.Image || p.Step == model.StepFailed && v.faulty(p) || Recovered(v.whole, p, v.Members[p.ID].Instance(p.Service))) {
			ids = append(ids, p.Key())
		}
	}
	return ids
}

func endRollback(v Situation) Action {
	a := fsm.UpgradeReverted{ID: v.U.ID, Back: model.BackDone, Floor: v.U.From, Final: "rolled back to " + service.Origin(v.whole)}
	a.Final += v.undoneSuffix()
	if !allReverted(v) || v.U.NoReturn != nil {
		a.Back, a.Final = model.BackFailed, "the rollback to "+service.Origin(v.whole)+" failed: "+v.failure()
	}
	if a.Note = string(model.PhaseFailed) + ": " + a.Final; v.U.Asked != "" && a.Back == model.BackDone {
		a.Note = a.Final + ", as " + v.U.Asked + " requested" // a requested rollback is not reported as a failure
	}
	return Action{Op: fsm.OpUpgradeReverted, Body: a}
}

func hold(v Situation) Action {
	by := fmt.Sprint(legacy.HoldAfter, v.U.Options.HoldAfter)
	return Action{Op: fsm.OpUpgradePause, Body: fsm.UpgradePause{ID: v.U.ID, By: by, Run: v.U.Runs, Note: PausedBy + by}}
}

// correctStep updates a member's recorded step to match the image that it runs. A member that keeps
// losing its image fails once its attempts are used up.
func correctStep(v Situation) Action {
	p, to, reason := v.contradictory(), model.StepWaiting, "runs the previous binary again"
	if slices.Contains(revertPhases(), v.U.Phase) {
		to, reason = model.StepReverting, "runs the new binary again"
	}
	if p == nil {
		p, to, reason = v.waitingAtTarget(), model.StepReverted, "runs the previous binary"
	} else if p.Attempt-p.Before >= Attempts {
		to = model.StepFailed
	}
	note := fmt.Sprintf("%s: %s: %s", v.name(p.ID), to, reason)
	if to == model.StepReverted {
		reason = "" // not a failure
	}
	return Action{Op: fsm.OpUpgradeCorrect, Body: fsm.UpgradeCorrect{ID: v.U.ID, Member: p.ID, From: p.Step, To: to, Reason: reason, Note: note}}
}

// rejectCanary reverts the canary and records its build as bad.
func rejectCanary(v Situation) Action {
	const reason = "does not work"
	id := v.U.Proof.Member
	return Action{Op: fsm.OpUpgradeUnfit, Body: fsm.UpgradeUnfit{ID: v.U.ID, Member: id, Why: strings.Join(v.U.Proof.Findings, "; "),
		Note: fmt.Sprintf("%s: %s %s %s", v.name(id), v.U.Archive.Version, reason, Unfit)}}
}

func rejoin(v Situation) Action {
	return Action{Op: fsm.OpUpgradeBack, Body: fsm.UpgradeMember{
		ID: v.U.ID, Member: v.Me, Note: v.name(v.Me) + ": " + BackOn + v.unitOn(v.Me).Version + ", waits for its turn"}}
}

func grant(v Situation) Action { return Action{Op: fsm.OpTurnGrant, Body: v.nextTurnOf(v.next())} }

func (v Situation) nextTurnOf(p *model.Progress) fsm.TurnRef {
	return fsm.TurnRef{ID: v.U.ID, Member: p.ID, Attempt: p.Attempt + 1,
		Note: fmt.Sprintf("%s: turn granted, attempt %d", v.name(p.ID), p.Attempt+1-p.Before)}
}

func grantRevert(v Situation) Action {
	p := v.next()
	return Action{Op: fsm.OpTurnBack, Body: fsm.TurnRef{
		ID: v.U.ID, Member: p.ID, Attempt: p.Attempt + 1, Note: v.name(p.ID) + ": " + ItsTurn}}
}

func withdraw(v Situation) Action {
	return Action{Op: fsm.OpTurnWithdraw, Body: fsm.TurnRef{
		ID: v.U.ID, Member: v.turn.Member, Attempt: v.turn.Attempt, Note: v.name(v.turn.Member) + ": turn withdrawn: a stop, pause or rollback was requested"}}
}

func claim(v Situation) Action {
	return Action{Op: fsm.OpTurnClaim, Body: fsm.TurnClaim{
		ID: v.U.ID, Member: v.Me, Attempt: v.turn.Attempt, Boot: v.Boot, Note: v.name(v.Me) + ": claimed"}}
}

// step moves the member that has the turn to another step, and keeps its recorded process.
func step(to model.Step) func(Situation) Action {
	return func(v Situation) Action { return v.stepTo(to, v.p.Boot, "", false) }
}

func (v Situation) stepTo(to model.Step, boot, reason string, failed bool) Action {
	note := v.name(v.turn.Member) + ": " + string(to)
	if reason != "" {
		note += ": " + reason
	}
	c := fsm.TurnStep{ID: v.U.ID, Member: v.turn.Member, Attempt: v.turn.Attempt, From: v.p.Step, To: to,
		Boot: boot, Reason: reason, Note: note, Failed: failed}
	if to == model.StepProbation && v.leadsObserverWave() {
		c.ProbationAt = v.turn.ProbationAt + v.Waited // see stepOfWave
	}
	return Action{Op: fsm.OpTurnStep, Body: c}
}

// releaseTurn gives up the turn before the swap. The next grant is a new attempt.
func releaseTurn(v Situation) Action {
	reason := "restarted before the swap"
	if electedAfterClaim(v) {
		reason = "elected leader after its claim"
	}
	return v.stepTo(Yet(v.turn), v.Boot, reason, false)
}

// finishTurn ends a successful turn.
func finishTurn(v Situation) Action {
	to := model.StepDone
	if v.turn.Back {
		to = model.StepReverted
	}
	return v.stepTo(to, v.p.Boot, "", false)
}

func startProbation(v Situation) Action {
	m := v.Members[v.turn.Member]
	return v.stepTo(model.StepProbation, m.Boot, "runs "+m.Version, false)
}

// revert ends a turn in which the watcher restored the binary. In a rollback the member is marked as failed;
// in an upgrade the build is recorded as bad.
func revert(v Situation) Action {
	if v.turn.Back {
		return v.stepTo(model.StepFailed, v.Boot, "could not be reverted: "+v.Verdict.Reason, false)
	}
	return v.stepTo(model.StepReverted, v.Boot, v.Verdict.Reason, true)
}

// failMislabelled fails the turn of a member whose package is mislabelled.
func failMislabelled(v Situation) Action {
	return v.stepTo(model.StepFailed, v.Boot, Mislabel(v.Members[v.Me], v.U.Archive), false)
}

// Mislabel describes a package whose binary reports a different version than the package states.
func Mislabel(m model.Member, a model.Archive) string {
	return fmt.Sprintf("runs the build of this archive, which is version %s, not %s: unstage the package, and build it again with the version of its programs", m.Version, a.Version)
}

func failTurn(v Situation) Action {
	reason := "not back within " + timetext.Span(Limit(v.U))
	switch {
	case trialRunFailed(v):
		reason = strings.Join(v.p.Findings, ", ")
	case v.kind().AnyProcessResumes && v.turn.Claimed:
		reason = fmt.Sprintf("its step %s did not end within %s%s", v.step, timetext.Span(Limit(v.U)), v.obstacleSuffix())
	case v.is(holder) && swapAttemptsExhausted(v):
		reason = fmt.Sprintf("restarted before the swap in %d attempts", Attempts)
	case v.step == model.StepWaiting, v.step == model.StepReverting:
		reason = "did not take its turn within " + timetext.Span(Limit(v.U)) + v.obstacleSuffix()
	}
	return v.stepTo(model.StepFailed, v.p.Boot, reason, false)
}

// Yet returns the step in which a member waits for a turn in t's direction (upgrade or rollback).
func Yet(t *model.Turn) model.Step {
	if t.Back {
		return model.StepReverting
	}
	return model.StepWaiting
}

// GivenBack returns the step for a member that gives up its turn before starting: waiting, or
// failed if that was its last attempt.
func GivenBack(up *model.Upgrade, member string) model.Step {
	if row := up.Member(member); row != nil && row.Attempt-row.Before >= Attempts {
		return model.StepFailed
	}
	return Yet(up.Turn)
}

// unhealthyThere returns a clause with the first unhealthy service of a member's last report, or "".
func unhealthyThere(m model.Member) string {
	for _, in := range m.Services {
		if !in.Healthy {
			return ", and " + in.Service + " is not healthy there"
		}
	}
	return ""
}
