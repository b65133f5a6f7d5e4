package report

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Profile renders the upgrade record as the tracking profile: the profile from which users and Digital
// Rebar's clients read an upgrade's state.
func Profile(p ledger.Picture, up *model.Upgrade) model.Profile { return View(p, up).Profile() }

// View returns the params of the tracking profile. control.Status adds those that need more than the records.
func View(p ledger.Picture, up *model.Upgrade) view.Run {
	r := recordedView(p, up)
	r.Issues = Issues(p, up)
	r.NeedsOperator = NeedsPerson(p, up)
	r.RollbackPossible = RollbackPossible(p, up)
	addCourse(&r, p, up)
	r.Health = healthOf(p, r.AllCauses())
	return r
}

// recordedView returns those params that a run of the history has too.
func recordedView(p ledger.Picture, up *model.Upgrade) view.Run {
	r := view.Run{
		ID:         up.ID,
		Kind:       kind.Of(up).ID,
		Service:    staging.Product,
		Name:       target.Long(up.Archive),
		Archive:    "sha256:" + up.Archive.Digest,
		From:       up.From,
		To:         up.Archive.Version,
		Status:     up.Status(),
		Outcome:    outcomeOf(up),
		Completed:  up.Completed,
		Progress:   Percent(up),
		Nodes:      nodes(p, up),
		Transcript: append([]string{}, up.Transcript...),
		HandOvers:  handOversOf(up),
		Staged:     up.Staged,
		StagedBy:   up.By,
		StartedBy:  up.StartedBy,
		Restart:    up.Archive.Restart,
		Hosts:      up.Archive.Hosts,
	}
	addResult(&r, p, up)
	addRequests(&r, p, up)
	if kind.Of(up).HasPasses {
		addPasses(&r, p.Members, up)
	}
	if r.Hosts != nil {
		addHosts(&r, p, up)
	}
	return r
}

// addCourse adds the upgrade's present state, and what it waits for.
func addCourse(r *view.Run, p ledger.Picture, up *model.Upgrade) {
	if r.Ended() {
		r.FinalState = finalNow(up, p.Shown())
	}
	switch up.Phase {
	case model.PhaseRolling:
		r.WorkingNode, r.WorkingState = working(p, up, "")
	case model.PhaseReverting:
		r.WorkingNode, r.WorkingState = working(p, up, rollbackText(service.ShownPass(up)))
		_, r.RollbackStep = working(p, up, "")
	}
	r.RollbackWarning = rollbackWarning(up)
	r.WaitingFor = Waiting(p, up)
	r.Causes = causesOf(p, up)
}

// addResult adds what the upgrade has done.
func addResult(r *view.Run, p ledger.Picture, up *model.Upgrade) {
	if up.Runs > 0 {
		r.Started = up.Started
		r.Runs = up.Runs
	}
	if up.Proof != nil {
		r.Proof = proofOf(p, up)
	}
	if migrationHasBegun(up) {
		r.DataAfterRollback = dataAfterRollback(up)
	}
	r.BriefLines = BriefLines(up)
	r.Failures = resultOf(up).Failures
	r.Closed = resultOf(up).Closed
	r.Failure = failureBeforeRollback(up)
	r.FailedMigration = failedMigration(up)
}

// pauseOf returns the pause of a run, or nil. One from below protocol level 8 lacks HoldAfter.
func pauseOf(up *model.Upgrade) *model.Pause {
	if up.Paused == nil || !legacy.HeldAfter(up.Paused.By) {
		return up.Paused
	}
	pause := *up.Paused
	pause.HoldAfter = true
	return &pause
}

// addRequests adds what operators have requested.
func addRequests(r *view.Run, p ledger.Picture, up *model.Upgrade) {
	r.AskedBy = askedBy(up)
	r.Paused = pauseOf(up)
	r.RollBack = rollbackOf(up)
	r.Window = up.Options.Window
	if flags := flagsOf(up.Options, p.Shown()); len(flags) > 0 {
		r.Flags = flags
	}
	if up.Options.Beside() {
		r.Selection = selectionOf(up.Options)
	}
	if p.Staging != nil { // the next package is being staged
		r.Staging = stagingText(p)
		r.StagingAwaits = stagingAwaits(p)
	}
	if s := up.Schedule; s != nil {
		r.Scheduled = &view.Scheduled{At: s.At, By: s.By, Options: optionsOf(s.Options, p.Members)}
	}
}

// addHosts adds the details of a patch, an undo or a reboot.
func addHosts(r *view.Run, p ledger.Picture, up *model.Upgrade) {
	if up.Bake != nil && len(up.Bake.Superseded) > 0 {
		r.Superseded = up.Bake.Superseded
	}
	r.Withheld = patch.EntriesAmong(up, p.LeftOut.Withheld)
	omitted := slices.Clone(up.Options.Exclude)
	if r.Hosts.Scheduled != nil {
		omitted = append(omitted, r.Hosts.Scheduled.LeftOut...)
	}
	omitted = slices.DeleteFunc(omitted, func(id string) bool { return up.Member(id) != nil })
	r.Omitted = shownNames(p, omitted)
}

// shownNames returns the sorted names of some members, or their IDs after a restore.
func shownNames(p ledger.Picture, ids []string) (names []string) {
	for _, id := range ids {
		names = append(names, cmp.Or(p.Shown()[id].Name, id))
	}
	natural.Sort(names)
	return names
}

// rollbackOf returns the state or result of an upgrade's rollback, or "" if it has none.
func rollbackOf(up *model.Upgrade) string {
	if up.Rollback != "" || up.Phase == model.PhaseReverting {
		return model.BackAsked
	}
	return up.Back
}

func proofOf(p ledger.Picture, up *model.Upgrade) *view.Proof {
	made := up.Proof
	return &view.Proof{Node: p.Members[made.Member].Name, At: made.At, WayBack: len(made.Findings) == 0,
		Findings: append([]string{}, made.Findings...)}
}

// stepsOf returns each member's steps in the last run of an upgrade, by name.
func stepsOf(up *model.Upgrade) map[string][]view.StepTime {
	all := map[string][]view.StepTime{}
	for _, l := range lastRun(up, KindStep) {
		if row := slices.IndexFunc(up.Members, func(p model.Progress) bool { return p.Service == l.Service }); row < 0 && l.Service != "" {
			continue // the step belongs to another service's pass
		}
		steps := all[l.Member]
		if n := len(steps); n > 0 {
			steps[n-1].Ended, steps[n-1].Took = l.At, between(steps[n-1].Began, l.At)
		}
		all[l.Member] = append(steps, view.StepTime{Step: string(l.Step), Began: l.At})
	}
	return all
}

// lastRun returns the last run's transcript lines of one kind.
func lastRun(up *model.Upgrade, kind LineKind) []Line {
	return slices.DeleteFunc(ReadTranscript(up, nil), func(l Line) bool {
		return l.Kind != kind || timetext.Stored(l.At).Before(timetext.Stored(up.Started))
	})
}

// handOversOf returns the leadership transfers of the last run.
func handOversOf(up *model.Upgrade) (all []view.HandOver) {
	for _, l := range lastRun(up, KindHandOver) {
		all = append(all, view.HandOver{From: l.Member, To: l.Leader, At: l.At, Took: l.Took})
	}
	return all
}

func nodes(p ledger.Picture, run *model.Upgrade) []view.Node {
	up := service.ShownPass(run)
	impacts := impactsOf(up)
	steps := stepsOf(up)
	all := []view.Node{}
	for _, row := range up.Members {
		m := p.Shown()[row.ID]
		unit := kind.UnitOf(up, row, m)
		row = currentRow(p, run, row)
		all = append(all, view.Node{
			ID: row.ID, Name: m.Name, API: m.API, Service: row.Service, First: slices.Contains(up.Options.First, row.ID),
			Version: unit.Version, DebVersion: unit.DebVersion, Image: unit.Image,
			Step: string(row.Step), Since: row.Since, Reason: row.Reason, Attempt: row.Attempt - row.Before,
			Host: row.Host, KeptBack: p.LeftOut.KeptBack[row.ID], Earlier: earlierUpdates(up, row.ID),
			Waits: row.Waits, Overdue: overdue(up, row), Withdrawn: row.Withdrawn,
			Claimed: row.Claimed, Settled: row.Settled, Steps: append([]view.StepTime{}, steps[m.Name]...), Impact: impacts[row.ID],
		})
	}
	slices.SortStableFunc(all, func(a, b view.Node) int { return natural.Compare(a.Name, b.Name) })
	return all
}

// earlierUpdates returns the updates that a host has kept from earlier tries, or nil.
func earlierUpdates(up *model.Upgrade, id string) *model.KeptUpdates {
	if kept, found := up.Kept[id]; found {
		return &kept
	}
	return nil
}

// Percent returns an upgrade's progress. Finished members make up 90 percent, and verification the rest. A
// rollback starts again at 0.
func Percent(up *model.Upgrade) int {
	switch {
	case up.Rollback != "":
		return 0
	case up.Phase == model.PhaseFinished, up.Back == model.BackDone:
		return 100
	case up.Phase == model.PhaseReverting, up.Back == model.BackFailed:
		return rollbackPercent(up)
	}
	finished := 0
	for _, row := range up.Members {
		if rollout.Finished(row) {
			finished++
		}
	}
	return 90 * finished / max(1, len(up.Members))
}
