package rollout

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/store/fsm"
)

// An outage stops all instances of a service for its offline migrations. It is one step of its run: a pause or a stop
// takes effect after it, and no other row applies meanwhile. The hosts follow its record by themselves.

// outagePhases returns the rows of an outage that has begun. They come before all others.
func outagePhases() []phaseRow {
	rolling := in(model.PhaseRolling)
	all := []model.Phase{model.PhaseChecking, model.PhaseRolling, model.PhaseVerifying, model.PhaseMigrating,
		model.PhaseFinished, model.PhaseFailed}
	return []phaseRow{
		{all, leader, "service: the outage must go back, and an operator has asked for that or nothing was started",
			outageGoesBack, turnOutageBack, ""},
		{all, leader, "service: the outage cannot go on, and cannot go back", outageIsStuck, haltOutage, model.PhaseFailed},
		{all, leader, "service: all instances are stopped, and an offline migration or its undo is due",
			outageJobDue, outageJob, ""},
		{rolling, leader, "service: the first instance is about to start, and cannot be rolled back",
			outageAtPoint, passOutagePoint, ""},
		{all, leader, "service: every host has done its part in a stage of the outage", stageDone, nextStage, ""},
		{all, member, "service: the outage goes on", inOutage, wait, ""},
		{rolling, leader, "service: the old version is back after a failure in the outage",
			outageReturned, TurnBack, model.PhaseReverting},
	}
}

// AskData is the effect that asks the checks of a service's migrations, and plans the outage.
const AskData Effect = "ask the checks of the migrations whether the service must be stopped"

// AsksData reports whether a run asks the checks of its migrations before it changes anything.
func AsksData(u *model.Upgrade) bool {
	expands := u.OfServices() && len(u.Archive.MigrationsOf(model.Expand)) > 0
	return expands || outage.Possible(u)
}

// dataCheckDue reports whether the checks of the migrations must be asked: at the start, and again after expand.
func dataCheckDue(v Situation) bool {
	if !AsksData(v.whole) || !allChecked(v) || overdue(v) || Called(v) {
		return false
	}
	c := v.U.DataCheck
	return c == nil || !c.Final && len(Unfinished(v.U, model.Expand)) == 0
}

// DataChecked reports whether it is known if a run needs an outage.
func DataChecked(u *model.Upgrade) bool {
	return !AsksData(u) || u.DataCheck != nil && u.DataCheck.Final
}

// backsUpInOutage reports whether the backup is left to an outage, so that it has every write. One before expand is
// made only if an expand migration has work to do.
func backsUpInOutage(u *model.Upgrade) bool {
	if !outage.Possible(u) {
		return false
	}
	return u.DataCheck == nil || u.Outage.Converted() || outage.Planned(u)
}

func outageMayBegin(v Situation) bool { return outage.Planned(v.whole) && v.mayGrant() }

func inOutage(v Situation) bool { return v.U.Outage.Active() }

func wait(Situation) Action { return Action{} }

// hasOpenJob reports whether an attempt of the outage may be running. Only its deadline or `jobs cancel` ends it.
func (v Situation) hasOpenJob() bool {
	return inOutage(v) && v.Job != nil && v.Job.State != model.JobFailed
}

// mustGoBack reports whether a failure or a request calls for the way back.
func (v Situation) mustGoBack() bool {
	o := v.U.Outage
	switch {
	case v.turn != nil, !o.BarsRollback(), v.hasOpenJob(), o.Active() && o.Stage.Back():
		return false
	case v.U.Rollback != "":
		return true
	}
	stoppedEarly := v.U.Stop && outage.WayBack(o) == model.OutageReturning
	return o.Active() && (stoppedEarly || v.stageFailure() != "")
}

func outageGoesBack(v Situation) bool {
	return v.mustGoBack() && outage.MayGoBack(v.whole, v.Members) && (inOutage(v) || !v.Maintenance && !v.Yields)
}

func outageIsStuck(v Situation) bool {
	if v.mustGoBack() {
		return !outage.MayGoBack(v.whole, v.Members)
	}
	return v.undoIsBarred() || v.stageFailure() != ""
}

// undoIsBarred reports whether the hosts have stopped for an undo, and have reported a start that nobody has accepted.
func (v Situation) undoIsBarred() bool {
	o := v.U.Outage
	stopped := inOutage(v) && o.Stage == model.OutageRecalling && len(outage.Pending(o, v.Members)) == 0
	return stopped && outage.Undoes(o) && !outage.MayGoBack(v.whole, v.Members)
}

// outageSilence is how long a host may be silent before an outage that has changed nothing starts the others again.
const outageSilence = 30 * time.Second

// stageFailure returns why the present stage of an active outage has failed, or "".
func (v Situation) stageFailure() string {
	o := v.U.Outage
	if !o.Active() || v.hasOpenJob() {
		return ""
	}
	if v.Job != nil {
		return fmt.Sprintf("%s has failed (`theseus jobs log %s`): %s", jobTitle(*v.Job), v.Job.ID, v.Job.Error)
	}
	pending := outage.Pending(o, v.Members)
	early := slices.Contains([]model.OutageStage{model.OutageHolding, model.OutageStopping, model.OutageBackingUp}, o.Stage)
	late := v.Waited >= Limit(v.U)
	var why []string
	if failed := outage.Failed(o); len(failed) > 0 {
		why = append(why, v.name(failed[0].Member)+": "+failed[0].Failure)
		if len(failed) > 1 { // their rows have the reasons, which are mostly the same
			why = append(why, "it has also failed on "+outage.Hosts(failed[1:], v.Members))
		}
	}
	for _, in := range pending {
		if early && v.Absent[in.Member] >= outageSilence {
			why = append(why, v.name(in.Member)+": did not answer for "+timetext.Span(outageSilence))
		}
	}
	if o.Stage == model.OutageTrying && outage.AwaitsRemoved(o, v.Members) {
		why = append(why, "the host of the first instance was removed during its start, which counts as cut off")
	}
	if ids := outage.Outsiders(v.whole, v.Members, o.Due); early && len(ids) > 0 {
		why = append(why, Names(ids, v.Members)+" has adopted "+o.Package+" since the start, and is not in the run")
	}
	switch {
	case late && len(pending) > 0:
		why = append(why, fmt.Sprintf("%s: no report on the stage %s within %s%s",
			outage.Hosts(pending, v.Members), o.Stage, timetext.Span(Limit(v.U)), v.obstacleSuffix()))
	case late && len(why) == 0 && !stageDone(v):
		why = append(why, fmt.Sprintf("the stage %s did not end within %s", o.Stage, timetext.Span(Limit(v.U))))
	case !early && len(pending) > 0:
		return "" // the other hosts' reports decide how it goes on
	}
	return strings.Join(firstReasons(slices.Compact(why)), "; ")
}

func jobTitle(j model.Job) string {
	if j.Migration != nil && j.Migration.Undo {
		return "the undo of " + j.Action
	}
	return "the migration " + j.Action
}

// outageLimit is Limit for a stage of an outage. A host's work has at most eight commands in a row, since a failed
// check is asked again.
func outageLimit(u *model.Upgrade) time.Duration {
	limit := verifyingLimit + 8*timeouts(u) + 3*healthWait(u) + u.Options.Probation
	if u.Outage.Stage == model.OutageTrying {
		limit += ConversionTime(u.Archive)
	}
	return limit
}

func healthWait(u *model.Upgrade) time.Duration {
	d, _ := time.ParseDuration(u.Options.More[model.OptionHealthWait]) // the start has checked it
	return d
}

// dataCheckTime returns the time that the checks of a run's migrations may add to its own checks.
func dataCheckTime(u *model.Upgrade) time.Duration {
	if !AsksData(u) {
		return 0
	}
	return 4*timeouts(u) + healthWait(u)
}

// ConversionTime returns how long the first instance may take to convert its data at its start, or 0.
func ConversionTime(a model.Archive) (longest time.Duration) {
	for _, m := range a.MigrationsOf(model.Offline) {
		if m.AtStart && m.Deadline == 0 {
			m.Deadline = model.DefaultMigrationDeadline
		}
		if m.AtStart {
			longest = max(longest, m.Deadline)
		}
	}
	return longest
}

func turnOutageBack(v Situation) Action {
	why := v.stageFailure()
	note := "returning to the old version of " + v.U.Outage.Package
	switch {
	case v.U.Rollback != "":
		note += ", as " + v.U.Rollback + " has asked"
	case why == "":
		note += ", because a stop was requested"
	case v.Job == nil && len(outage.Failed(v.U.Outage)) == 0: // the transcript has other causes already
		note += ": " + why
	}
	return Action{Op: fsm.OpOutageMove, Body: fsm.OutageMove{ID: v.U.ID, Step: v.U.Outage.Step,
		To: outage.WayBack(v.U.Outage), Failure: why, Note: note}}
}

// haltOutage fails the run. Its text has the outcome first, and the causes last.
func haltOutage(v Situation) Action {
	o := v.U.Outage
	parts := []string{outage.Standing(o, v.Members), "it was not rolled back, because " + outage.WhyNotUnasked(v.whole, v.Members)}
	switch {
	case !o.Active() || !o.Stage.Back() || v.undoIsBarred():
	case o.Stage == model.OutageCopying:
		parts[1] = "no undo has run, because the data could not be copied first"
	default:
		parts[1] = "the return to the old version did not succeed"
	}
	if copies := outage.Copies(o); copies != "" {
		parts = append(parts, "the copy from before the undo is "+copies)
	}
	if failure := v.stageFailure(); failure != "" {
		parts = append(parts, "cause: "+failure)
	}
	if o.Active() && o.Stage.Back() && o.Failure != "" {
		parts = append(parts, "cause of the return: "+o.Failure)
	}
	final := strings.Join(parts, "; ")
	return v.moveTo(model.PhaseFailed, final, string(model.PhaseFailed)+": "+final)
}

// outagePrefix returns the outcome for a run that fails outside its outage, to go before the cause; or "".
func (v Situation) outagePrefix() string {
	if !v.U.Outage.BarsRollback() {
		return ""
	}
	return outage.Standing(v.U.Outage, v.Members) + "; cause: "
}

// undoneSuffix says what a finished rollback has done to the data, or returns "".
func (v Situation) undoneSuffix() string {
	o := v.U.Outage
	if o == nil || o.Stage != model.OutageReturned {
		return ""
	}
	text := ", and the undo of " + outage.Names(o.Undone) + " has run"
	switch copies := outage.Copies(o); {
	case o.Restored:
		text = ", without an undo"
	case len(o.Undone) == 0:
		text = ", and no offline migration had begun"
	case copies == "":
		text += ", without a copy of the data"
	default:
		text += "; the data from before the undo is in " + copies
	}
	if len(o.Stranded) > 0 {
		text += "; " + outage.StrandedText(o)
	}
	return text
}

func outageJobDue(v Situation) bool {
	if !inOutage(v) || v.U.Job != "" {
		return false
	}
	_, job := outage.NextJob(v.whole, v.Members)
	return job != nil
}

func outageJob(v Situation) Action {
	m, job := outage.NextJob(v.whole, v.Members)
	c := fsm.JobMigrate{Upgrade: v.U.ID, Action: m.Name, Phase: m.Phase, Service: job, By: ByItself,
		Reason: "the upgrade to " + v.whole.Archive.Title(), Note: m.Name + ": begins, phase offline"}
	if job.Stage == model.OutageUndoing {
		c.Reason, c.Note = "the rollback of "+v.whole.Archive.Title(), m.Name+": begins its undo"
	}
	return Action{Op: fsm.OpJobMigrate, Body: c}
}

// neverBack returns a service of the package that is not rolled back once it has started, or "".
func (v Situation) neverBack() string {
	for _, b := range v.whole.Archive.Services {
		if service.RollbackRule(v.whole, b.Name) == model.RollbackNever {
			return b.Name
		}
	}
	return ""
}

func outageAtPoint(v Situation) bool {
	return stageDone(v) && v.U.Outage.Stage == model.OutageMigrating && v.U.NoReturn == nil && v.neverBack() != ""
}

func passOutagePoint(v Situation) Action {
	return Point(v.whole, "", PointText(v.whole, v.neverBack()))
}

func stageDone(v Situation) bool {
	attempting := model.ServiceData{Attempts: v.OpenAttempts}.Attempting(v.whole.Archive)
	if !inOutage(v) || v.U.Job != "" {
		return false
	}
	return outage.MayEnter(v.whole, v.Members, outage.Next(v.whole, v.Members), attempting)
}

func nextStage(v Situation) Action {
	o := v.U.Outage
	to, note := outage.Next(v.whole, v.Members), ""
	switch hosts := outage.Hosts(outage.Stopping(o), v.Members); to {
	case model.OutageStopping:
		note = fmt.Sprintf("the outage begins: %s stops on %s", o.Package, hosts)
	case model.OutageUpgraded:
		note = fmt.Sprintf("the outage is over: %s runs on %s", v.whole.Archive.Title(), hosts)
	case model.OutageReturned:
		note = fmt.Sprintf("the outage is over: the old version of %s runs on %s", o.Package, hosts)
	}
	return Action{Op: fsm.OpOutageMove, Body: fsm.OutageMove{ID: v.U.ID, Step: o.Step, To: to, Note: note}}
}

// outageReturned reports whether this run's outage has ended on the old version, and the run has yet to say so.
func outageReturned(v Situation) bool {
	o := v.U.Outage
	return o != nil && o.Stage == model.OutageReturned && !v.U.Stop
}

// PlanOutage returns the command that records the answers of the checks. expands is set if an expand migration has
// work to do, and due holds the offline ones that have.
func PlanOutage(u *model.Upgrade, members map[string]model.Member, expands bool, due []model.Conversion) Action {
	c := fsm.OutagePlan{ID: u.ID, Run: u.Runs, Check: model.DataCheck{Final: !expands || !outage.Possible(u)}}
	if expands || !outage.Possible(u) {
		return Action{Op: fsm.OpOutagePlan, Body: c}
	}
	if ids := outage.Outsiders(u, members, due); len(ids) > 0 {
		return FailChecks(u, members, OutsidersText(u, ids, members)+"; include every host, and start again")
	}
	if len(due) == 0 && outage.MayBeRevert(u) && !slices.Contains(u.Options.Ignore, model.FindingMigrations) {
		return FailChecks(u, members, outage.RevertDoubt(u.Outage)+"; if it fits, start with --ignore "+model.FindingMigrations)
	}
	c.Outage = outage.Plan(u, members, due)
	switch {
	case c.Outage == nil:
		c.Note = "no offline migration has work to do, so the service keeps serving"
	case len(due) > 0 && u.Options.NoOutage:
		return FailChecks(u, members, fmt.Sprintf("%s needs an outage that the start did not announce, for %s; "+
			"start again to accept that", service.DataPlace(u.Archive.Service, due[0].Cluster), outage.Names(due)))
	case len(due) > 0:
		c.Note = u.Archive.Service + " will be down for the offline migration " + outage.Names(due)
	}
	if len(due) == 0 && u.Outage.Converted() {
		c.Note = outage.Continuation(u.Outage)
	}
	return Action{Op: fsm.OpOutagePlan, Body: c}
}

// OutsidersText describes the hosts that an outage needs, and that a run leaves out.
func OutsidersText(u *model.Upgrade, ids []string, members map[string]model.Member) string {
	return fmt.Sprintf("the outage of %s needs all hosts of its cluster, but the run leaves out %s",
		u.Archive.Service, Names(ids, members))
}

// FailChecks returns the command that fails a run before it has stopped anything.
func FailChecks(u *model.Upgrade, members map[string]model.Member, why string) Action {
	v := Look(u, Observed{Members: members})
	final := v.outagePrefix() + why + "; this run has stopped nothing"
	return v.moveTo(model.PhaseFailed, final, string(model.PhaseFailed)+": "+final)
}
