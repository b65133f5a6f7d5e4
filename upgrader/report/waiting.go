package report

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file describes what an upgrade waits for. Every wait must have a description.

// working returns the API address and the state of the member that has the turn. whole precedes the steps of a rollback.
func working(p ledger.Picture, run *model.Upgrade, whole string) (api, state string) {
	up := service.ShownPass(run)
	row := rollout.TurnOf(up)
	if p.NoLeader != "" {
		return "", whole + p.NoLeader
	}
	why := Obstructed(up)
	switch {
	case up.Outage.Active():
		return "", "waits for " + outageText(p, run)
	case spec.Baking(up) && spec.AwaitsApproval(up):
		return "", strings.TrimSuffix("the bake has passed, and the other hosts wait for an approval; "+why, "; ")
	case spec.Baking(up) && up.Bake != nil && up.Bake.Passed >= spec.BakeTime(up.Options):
		return "", strings.TrimSuffix("the bake's time is over, and the first hosts are still watched; "+why, "; ")
	case spec.Baking(up):
		return "", strings.TrimSuffix("the first hosts bake; "+why, "; ")
	case kind.Dispatched(up) && row != nil:
		return p.Members[row.ID].API, strings.TrimSuffix(turnsText(p, run)+"; "+Obstacle(p, run), "; ")
	case row == nil && (up.Options.Beside() || yields(p, run) != "") && Obstacle(p, run) != "":
		return "", Obstacle(p, run)
	case row == nil && why != "":
		return "", whole + why
	case rollout.HeldAtPoint(up):
		return "", "before the point of no return"
	case row == nil:
		return "", whole + "between two members"
	case why != "":
		return p.Members[row.ID].API, whole + why
	case len(up.MoreTurns) > 0:
		return p.Members[row.ID].API, whole + waveText(p, run)
	}
	m := p.Members[row.ID]
	what := kind.Of(up).Step(up, *row, kind.UnitOf(up, *row, m))
	return m.API, fmt.Sprintf("%s%s %s (attempt %d)", whole, m.Name, what, row.Attempt-row.Before)
}

// Waiting describes an upgrade's current wait and the operator's choices. It returns nil if nothing is left
// to wait for.
func Waiting(p ledger.Picture, up *model.Upgrade) *view.WaitingFor {
	w := waitOf(p, up)
	if w != nil {
		w.Render()
	}
	return w
}

// waitOf returns the parts of the current wait, or nil.
func waitOf(p ledger.Picture, up *model.Upgrade) *view.WaitingFor {
	choose := kind.ChoicesOf(up)
	var w *view.WaitingFor
	switch up.Phase {
	case model.PhaseStaged:
		w = &view.WaitingFor{For: view.Operator, Since: up.Since,
			Options: []choice{offerOn(up, "start", ""), offerOn(up, "unstage", "")}}
		if p.Cluster.FailedBefore(up.Archive) != "" {
			w.Options[0] = chooseForce(up)
		}
		if rollout.OnlyMigrates(up) {
			w = missedMigrationsWait(p, up)
		}
	case model.PhaseFailed:
		w = failedWait(p, up)
	case model.PhaseFinished:
		w = finishedWait(p, up)
	default:
		w = runWait(p, up)
	}
	if w == nil {
		return nil
	}
	if !rollout.UnderWay(up) && up.Phase != model.PhaseFinished && up.Outage.BarsRollback() {
		w.Options = outageChoices(p, up)
	}
	if p.NoLeader != "" { // without a leader, no request works and no wait times out
		return &view.WaitingFor{Subject: "a leader", Why: p.NoLeader, Options: []choice{
			spec.Advise("start the members that are down: a running upgrade then continues automatically"),
			offer("theseus system ha peers", "shows which members answer")}}
	}
	if up.Schedule != nil {
		w.Await("", rollout.ScheduleText(up.Schedule, time.Now()))
		w.Options = []choice{spec.Wait, offerOn(up, "cancel", "the package stays staged"), offerOn(up, "unstage", "")}
		addScheduleHolds(p, up, w)
	}
	addStartHolds(p, up, w)
	w.Why = Obstacle(p, up)
	switch {
	case up.Outage.Active():
		return outageWait(p, up)
	case !up.Stop && up.Turn == nil && rollout.MovesBack(up):
		return undoWait(p, up)
	case up.Stop:
		w.Await("", "the current step to end, then the "+Noun(up)+" is deleted (stop was requested); now: "+w.Whom("the operator"))
		w.Options = append([]choice{spec.Wait}, giveUpChoices(p, up)...)
	case up.Paused == nil && wayBackCauses(p, up) != nil: // the run's package lists are frozen, so a restored old version does not count
		accept := offer(kind.Command(up, "resume")+" --ignore "+model.IgnoreUndo, "go on without that way back, on all hosts")
		w.Options = append([]choice{accept, choose.Stop}, overdueChoices(p, up)...)
	case up.Rollback != "":
		w.Await("", "the current step to end, then every member is reverted (asked by "+up.Rollback+"); now: "+w.Whom("the operator"))
		w.Options = []choice{spec.Wait, choose.Stop}
		if up.Phase == model.PhaseFinished {
			w.Options = w.Options[:1]
		}
	}
	if !RollbackPossible(p, up) || RefuseUndo(p, up) != nil {
		w.Options = slices.DeleteFunc(w.Options, func(c choice) bool { return c == choose.Rollback })
	}
	if i := slices.Index(w.Options, choose.Rollback); i >= 0 {
		w.Options[i] = chooseUndo(p, up)
	}
	return w
}

// runWait describes the wait of a running upgrade.
func runWait(p ledger.Picture, run *model.Upgrade) *view.WaitingFor {
	up, choose := service.ShownPass(run), kind.ChoicesOf(run)
	w := &view.WaitingFor{Since: waitBegan(up),
		Options: []choice{spec.Wait, choosePause(up), choose.Rollback, choose.Stop}}
	switch up.Phase {
	case model.PhaseChecking:
		w.Subject = checkingWait(p, run)
	case model.PhaseMigrating:
		migrationWait(p, run, w)
	case model.PhaseVerifying:
		w.Subject = verifyingWait(p, run)
	case model.PhaseReverting:
		w.Subject = rollingWait(p, run)
		w.Options = append([]choice{spec.Wait, choosePause(up)}, stopRollbackChoices(up)...)
	default:
		w.Subject = rollingWait(p, run)
	}
	row := rollout.TurnOf(up)
	resume := offerOn(up, "resume", "")
	rest := []choice{choose.Rollback, choose.Stop}
	if up.Phase == model.PhaseReverting {
		rest = stopRollbackChoices(up)
	}
	if up.Paused != nil && row == nil {
		w.Await(view.Operator, "paused by "+up.Paused.By)
		w.Since = up.Paused.Since
		w.Options = append([]choice{resume}, rest...)
		return w
	}
	if p.Held(run, time.Now()) && up.Bake.Waits() == nil {
		return heldWait(p, run, w)
	}
	if spec.Baking(up) {
		return addFurtherWaits(p, run, bakeWait(p, run, w))
	}
	if rollout.HeldAtPoint(up) {
		return pointWait(run)
	}
	if up.Paused != nil {
		w.Subject += "; then it pauses, asked by " + up.Paused.By
		w.Options = append([]choice{spec.Wait, resume}, rest...)
	}
	if up.Phase == model.PhaseChecking && up.Job != "" {
		migrationWait(p, run, w)
		return w
	}
	if up.Phase != model.PhaseMigrating && (row != nil || up.Options.Window == "" || rollout.InWindow(up.Options, time.Now())) {
		if justReleased(p, run, w.Since) {
			w.Since = stampOf(time.Now())
		}
		w.Until, w.Then = until(p, run, row, w.Since)
		w.Timeout = w.Until != "" && !onProbation(up, row)
	}
	if rollout.HoldsHost(up) && up.Wait.Unanswered && Obstructed(up) != "" {
		w.Options = []choice{spec.Advise("bring the host back: the run then continues automatically")}
	}
	w.Options = append(w.Options, giveUpChoices(p, run)...)
	return w
}

// checkingWait describes the wait in the checking phase: for every trial run, then for the backup.
func checkingWait(p ledger.Picture, up *model.Upgrade) string {
	if names := pending(p, up, func(r model.Progress) bool { return rollout.Included(r) && r.Checked != up.Runs }); names != "" {
		return kind.Of(up).Check + " on " + names + atMost(up)
	}
	if !rollout.DataChecked(up) && !rollout.NeedsBackup(up) {
		return "the checks of the migrations" + atMost(up)
	}
	if service, member := rollout.BackupHost(up, p.Members); service != "" {
		return "the backup of " + service + " on " + p.Members[member].Name + atMost(up)
	}
	if rollout.NeedsBackup(up) {
		return "the backup that is made before the first member is upgraded" + atMost(up)
	}
	return "the leader to continue: " + kind.Of(up).Checks + " have finished"
}

func verifyingWait(p ledger.Picture, up *model.Upgrade) string {
	return kind.Of(up).Verification(pending(p, up, func(r model.Progress) bool { return rollout.Included(r) && !r.Verified }), atMost(up))
}

func atMost(up *model.Upgrade) string {
	return fmt.Sprintf(", %s at most", timetext.Span(rollout.Limit(up)))
}

// until returns the latest end of the current wait, and what happens then. It is only for display: the actual
// timeout follows the leader's own measurement.
func until(p ledger.Picture, up *model.Upgrade, row *model.Progress, since string) (at, then string) {
	began := timetext.Stored(since)
	if began.IsZero() || yields(p, up) != "" || kind.Dispatched(up) && row != nil {
		return "", ""
	}
	if onProbation(up, row) {
		if up.Turn.Wave > 0 { // use the row's own time, because since is the start of the whole wave
			began = timetext.Stored(row.Since)
		}
		return stampOf(began.Add(up.Options.Probation)), "the member is " + string(settledStep(up.Turn))
	}
	switch {
	case rollout.HoldsHost(up):
		return "", ""
	case up.Phase == model.PhaseReverting:
		then = "the rollback fails if it is still waiting"
	case up.Options.OnFailure == model.OnFailureRollback && up.Phase == model.PhaseRolling && RollbackPossible(p, up):
		then = "every member is reverted if the upgrade is still waiting"
	default:
		then = "the " + Noun(up) + " fails if it is still waiting; it can be started again"
	}
	return stampOf(began.Add(rollout.HoldLimit(up))), then
}

// onProbation reports whether the only open turn is in a probation that will end by itself. row is the
// progress of the member with that turn, or nil.
func onProbation(up *model.Upgrade, row *model.Progress) bool {
	return row != nil && row.Step == model.StepProbation && len(up.MoreTurns) == 0 && Obstructed(up) == ""
}

func settledStep(t *model.Turn) model.Step {
	if t.Back {
		return model.StepReverted
	}
	return model.StepDone
}

func stampOf(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// failedWait describes the wait of a failed upgrade.
func failedWait(p ledger.Picture, run *model.Upgrade) *view.WaitingFor {
	up, choose := service.ShownPass(run), kind.ChoicesOf(run)
	goOn := "continue where it stopped, once " + quoted(up, "check") + " finds no problems"
	w := &view.WaitingFor{For: view.Operator, Since: up.Since, Options: []choice{offerOn(up, "start", goOn)}}
	if attention := kind.Of(up).Attention(up); attention.Harmless && attention.Patient {
		w.For = view.Nobody
	}
	first, start := kind.Of(up).Advice(up, p.Members)
	if !kind.Of(up).HasPackage {
		w.Options = []choice{offerOn(up, "start", start)}
	}
	if isRolledBack(up) {
		w.Options = []choice{offerOn(up, "start", "upgrade to the new version again")}
		if up.Archive.Return {
			w.Options = []choice{offerOn(up, "start", "return to that version again")}
		}
	}
	if p.Cluster.FailedBefore(up.Archive) != "" {
		w.Options = []choice{chooseForce(up)}
	}
	if resync := resyncChoice(p, run); resync != "" {
		w.Options = []choice{spec.Advise(resync)}
	} else if up.Back != model.BackDone && RanTarget(p, run) {
		w.Options = append(w.Options, choose.Rollback)
	}
	w.Options = slices.Concat(first, w.Options, []choice{choose.Discard})
	if row := rollout.TurnOf(up); row != nil {
		w.Await("", rollingWait(p, run))
		w.Since = waitBegan(up)
	} else if names := pending(p, run, func(r model.Progress) bool { return r.Step == model.StepReverting }); names != "" && up.Back == "" {
		w.Await("", names+" to be reverted, when every other member is up")
	}
	return w
}

// RanTarget reports whether any member runs the target, or the build of an earlier uncompleted upgrade.
func RanTarget(p ledger.Picture, up *model.Upgrade) bool {
	return slices.ContainsFunc(up.Members, func(r model.Progress) bool {
		m := p.Members[r.ID]
		u := kind.UnitOf(up, r, m)
		return !u.Released && u.Image != r.Image && (!kind.Of(up).MovesCluster || u.Image == u.Target || p.Above(m))
	})
}

// finishedWait describes the wait of a finished upgrade. It returns nil once the upgrade is completed and has
// no job.
func finishedWait(p ledger.Picture, run *model.Upgrade) *view.WaitingFor {
	up, choose := service.ShownPass(run), kind.ChoicesOf(run)
	late := Behind(p, run)
	data := rollout.Unfinished(up, model.Expand, model.Migrate)
	switch {
	case up.Completed && up.Job != "":
		w := &view.WaitingFor{Since: up.Since, Options: []choice{spec.Wait}}
		migrationWait(p, run, w)
		return w
	case up.Completed:
		return nil
	case up.Finalizing():
		return &view.WaitingFor{Subject: "the finalize command of " + service.Unfinalized(run) + ", before completion",
			Since: up.Since, Confirming: true, Options: []choice{spec.Wait}}
	case up.Paused != nil && len(data) > 0:
		return &view.WaitingFor{For: view.Operator, Subject: "paused by " + up.Paused.By + "; then for " + DataText(p, run, data),
			Since: up.Paused.Since, Options: []choice{offerOn(up, "resume", ""), choose.Rollback}}
	case late == "" && up.Turn == nil && len(data) > 0:
		w := &view.WaitingFor{Since: up.Since, Options: []choice{spec.Wait, choose.Rollback}}
		migrationWait(p, run, w)
		return w
	case late == "" && up.Options.Mode == model.ModeBackground:
		return &view.WaitingFor{For: view.Operator, Subject: "the data is migrated, and the upgrade can be completed",
			Since: up.Since, Options: []choice{choose.Complete, choose.Rollback}}
	case up.Paused != nil:
		return &view.WaitingFor{For: view.Operator, Subject: "completion is paused by " + up.Paused.By,
			Since: up.Paused.Since, Options: []choice{offerOn(up, "resume", ""), choose.Complete, choose.Rollback}}
	case late == "" && up.Options.Hold:
		return &view.WaitingFor{For: view.Operator, Subject: "completion is on hold", Since: up.Since,
			Options: []choice{choose.Complete, choose.Rollback}}
	}
	if rollout.Soaking(up) && late == "" && up.Turn == nil {
		return soakWait(p, run)
	}
	without := offer(kind.Command(up, "complete")+" --without NAME", "it cannot be rolled back any more")
	if why := Obstructed(up); why != "" && kind.Of(up).HasPasses && CompletesNext(p, up) {
		return &view.WaitingFor{Subject: "every instance to be healthy, before completion: " + why, Since: up.Since,
			Confirming: true, Options: []choice{spec.Wait, without, choose.Rollback}}
	}
	if CompletesNext(p, up) {
		return &view.WaitingFor{Subject: "the leader to complete it", Since: up.Since, Confirming: !kind.Of(up).MovesCluster,
			Options: []choice{spec.Wait}}
	}
	what := late + " on " + up.Archive.Version
	if late == "" && up.Turn != nil {
		what = rollingWait(p, run)
	}
	if rollout.Soaking(up) {
		what += "; and the end of the soak, at " + SoaksUntil(up)
	}
	w := &view.WaitingFor{Subject: "completion: " + what, Since: up.Since,
		Options: append(catchUpChoices(p, run), offer("theseus system ha remove NAME", ""))}
	if len(data) == 0 { // completing without a member is impossible while migrations are pending
		without.Effect += ", and the member is upgraded as soon as it is up"
		w.Options = append(w.Options, without)
	}
	w.Options = append(w.Options, choose.Rollback)
	return w
}

func rollingWait(p ledger.Picture, run *model.Upgrade) string {
	up := service.ShownPass(run)
	row, limit := rollout.TurnOf(up), service.MaxUnavailable(up, up.Pass)
	switch {
	case rollout.Proving(up) != "":
		return fmt.Sprintf("%s to prove that %s works, and can be rolled back, before the next member restarts", p.Members[rollout.Proving(up)].Name, up.Archive.Version)
	case row == nil && up.Options.Beside() && up.Phase == model.PhaseRolling && !rollout.InWindow(up.Options, time.Now()):
		return "its next opening: " + rollout.WindowText(up.Options.Window, time.Now())
	case row == nil && !up.Options.Beside() && up.Phase == model.PhaseRolling && up.Options.Window != "":
		return rollout.WindowText(up.Options.Window, time.Now()) + ", then every other member to be up"
	case kind.Dispatched(up) && row == nil:
		return "a host that its groups can spare"
	case kind.Dispatched(up) && len(up.MoreTurns) > 0:
		return fmt.Sprintf("%d hosts to end their turns: %s", len(up.Turns()), turnsText(p, run))
	case row == nil && Obstructed(up) != "":
		return "the next member to get the turn"
	case row == nil && limit > 1 && kind.Of(up).HasPasses:
		return fmt.Sprintf("the next wave, with at most %d instances down", limit)
	case row == nil:
		return kind.Of(up).NextTurn(up)
	case len(up.MoreTurns) > 0:
		return waveText(p, run) + " to end"
	}
	return kind.Of(up).Turn(up, *row, p.Members[row.ID].Name)
}

func pending(p ledger.Picture, up *model.Upgrade, is func(model.Progress) bool) string {
	var names []string
	for _, row := range service.ShownPass(up).Members {
		if is(row) {
			names = append(names, p.Members[row.ID].Name)
		}
	}
	return strings.Join(names, ", ")
}

// waitBegan returns the start of the current wait, for display.
func waitBegan(up *model.Upgrade) string {
	at := timetext.Stored(up.Wait.At)
	if !at.IsZero() && up.Wait.For == rollout.WaitKey(up, rollout.InWindow(up.Options, time.Now())) {
		return stampOf(at.Add(-up.Wait.Passed))
	}
	if row := rollout.TurnOf(up); row != nil {
		return row.Since
	}
	if began := stepBegan(up); !began.IsZero() {
		return stampOf(began)
	}
	return up.Since
}

// Obstructed returns the recorded obstacle of the current wait, or "".
func Obstructed(up *model.Upgrade) string {
	if up.Wait.For != rollout.WaitKey(up, rollout.InWindow(up.Options, time.Now())) {
		return ""
	}
	return up.Wait.Why
}

// StatusHint ends an error about an operation that the upgrade's state does not allow.
const StatusHint = "see `theseus system upgrade status`"
