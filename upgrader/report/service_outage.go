package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file describes the outage of a service, and the ways out of one that has failed.

// outageText describes the present stage of an active outage, as the object of "waits for".
func outageText(p ledger.Picture, up *model.Upgrade) string {
	o := up.Outage
	name, hosts := o.Package, outage.Hosts(outage.Pending(o, p.Members), p.Members)
	switch {
	case p.JobOf(up) != nil && p.JobOf(up).Migration.Undo:
		return fmt.Sprintf("the undo of %s, which %s; %s is down", p.JobOf(up).Action, jobText(p.JobOf(up), p.JobOf(up).Action), name)
	case p.JobOf(up) != nil:
		return fmt.Sprintf("the offline migration %s, which %s; %s is down", p.JobOf(up).Action, jobText(p.JobOf(up), p.JobOf(up).Action), name)
	case hosts == "":
		return "the next stage of the outage of " + name
	}
	return map[model.OutageStage]string{
		model.OutageHolding:   hosts + " to prepare the outage of " + name,
		model.OutageStopping:  name + " to be drained and stopped on " + hosts,
		model.OutageBackingUp: "the backup on " + hosts + "; " + name + " is down",
		model.OutageTrying:    "the first new instance of " + name + " to be healthy on " + hosts,
		model.OutageStarting:  name + " to start and pass its probation on " + hosts,
		model.OutageRecalling: "the new version of " + name + " to stop on " + hosts + "; it is down elsewhere",
		model.OutageCopying:   "the copy of the data on " + hosts + ", before the undo; " + name + " is down",
		model.OutageReturning: "the old version of " + name + " to start and pass its probation on " + hosts,
	}[o.Stage]
}

// outageWait describes the wait of an upgrade whose outage is active.
func outageWait(p ledger.Picture, up *model.Upgrade) *view.WaitingFor {
	o := up.Outage
	w := &view.WaitingFor{Subject: outageText(p, up), Since: o.Since, Options: []choice{spec.Wait}}
	var back []choice
	if !o.Stage.Back() && !rollout.Resting(up) && RollbackPossible(p, up) && outage.Irreversible(up, p.Members) == "" {
		back = []choice{chooseUndo(p, up)}
	}
	if p.JobOf(up) != nil {
		cancel := offer("theseus jobs cancel "+p.JobOf(up).ID, "kills it; the service then stays down")
		attemptWait(p, up, w, append([]choice{cancel}, back...))
		return w
	}
	w.Options = append(w.Options, back...)
	w.Until, w.Then, w.Timeout = stampAfter(o.Since, rollout.Limit(up)), "the stage fails if it is still waiting", true
	w.Why = Obstructed(up)
	if awaitsSilentHost(up) {
		w.Options[0] = spec.Advise("bring the host back: the outage then continues automatically")
	}
	return w
}

// awaitsSilentHost reports whether an outage can neither go on nor go back until a host answers.
func awaitsSilentHost(up *model.Upgrade) bool {
	return up.Outage.Active() && up.Outage.Converted() && up.Wait.Unanswered && Obstructed(up) != ""
}

// outageProgress describes the migrations of an outage after a failure. Otherwise state is "". A failed offline job
// needs an operator only if the run fails too.
func outageProgress(up *model.Upgrade, all []model.MigrationProgress) (what, state string) {
	if up.Status() == "working" || up.Rollback != "" {
		for _, m := range all {
			if m.Phase == model.Offline && m.State == dataFailed {
				return fmt.Sprintf("%s has failed (%s)", m.Name, m.Error), dataWaiting
			}
		}
		return "", ""
	}
	if !up.Outage.Converted() || !up.Outage.Halted {
		return "", ""
	}
	what = fmt.Sprintf("%s, so the data may no longer fit the old version: %s", outage.Doubt(up.Outage), seeWaysOut(target.Long(up.Archive)))
	if up.Phase == model.PhaseStaged {
		return what, dataWaiting
	}
	return what, dataFailed
}

// seeWaysOut is the remedy for the outage of the package with a name, which may be "".
func seeWaysOut(name string) string {
	return "`" + kind.PackageCommand(name, "why") + "` shows the ways out"
}

// rollbackCommand returns the command of a rollback that ignores some risks.
func rollbackCommand(up *model.Upgrade, ignore []string) string {
	if len(ignore) == 0 {
		return kind.Command(up, "rollback")
	}
	return kind.Command(up, "rollback") + " --ignore " + strings.Join(ignore, ",")
}

// unstageWarning says what `unstage` does to an outage, or returns "" if the upgrade has none to leave behind.
func unstageWarning(up *model.Upgrade) string {
	switch o := up.Outage; {
	case o.Active() && o.Stage.Back():
		return "the outage of " + o.Package + " goes on until the old version runs, or a step fails"
	case o.Active() && outage.WayBack(o) == model.OutageReturning:
		return "the old version of " + o.Package + " starts again, unless a migration begins first"
	case o.Active():
		return "a migration has begun, so the outage of " + o.Package + " goes on, and may end on the new version"
	case o.Holds():
		return o.Package + " is still kept from starting: `theseus status` shows the next step"
	case o.Converted() && o.Halted:
		return "the data of " + o.Package + " stays converted; no rollback is left if every instance is healthy on it"
	}
	return ""
}

// undoRisks returns what a rollback must ignore, as far as the records show.
func undoRisks(p ledger.Picture, up *model.Upgrade) []string { return outage.Risks(up, p.Members) }

// chooseUndo returns the choice of a rollback, with its cost.
func chooseUndo(p ledger.Picture, up *model.Upgrade) choice {
	if risks := undoRisks(p, up); len(risks) > 0 {
		return offer(rollbackCommand(up, risks), outage.UndoWarning(up, risks))
	}
	if up.Outage.Converted() {
		return offerOn(up, "rollback", "the data is copied, the undo commands run, and the old version starts")
	}
	return kind.ChoicesOf(up).Rollback
}

// outageChoices returns the ways out of an outage that waits for an operator.
func outageChoices(p ledger.Picture, up *model.Upgrade) []choice {
	var all []choice
	if p.JobOf(up) != nil {
		all = append(all, chooseLog(p.JobOf(up).ID))
	}
	all = append(all, offer(StartCommand(p.Cluster, up.Archive), "tries this package, and keeps the backup"),
		offerOn(up, "unstage", "then upgrade with a corrected package that fits the new data; every instance stays as it is"))
	if !RollbackPossible(p, up) {
		return all
	}
	onlyStrays := !slices.ContainsFunc(up.Outage.Instances, func(in model.OutageInstance) bool { return in.Origin != "" })
	if outage.Irreversible(up, p.Members) == "" && !onlyStrays {
		all = append(all, chooseUndo(p, up))
		all = append(all, chooseWithoutCopy(p, up)...)
	}
	if up.Outage.Converted() || onlyStrays {
		all = append(all, chooseRestored(p, up))
	}
	return all
}

// chooseWithoutCopy returns the choice that is left after a failed copy.
func chooseWithoutCopy(p ledger.Picture, up *model.Upgrade) []choice {
	risks := undoRisks(p, up)
	if up.Outage.Stage != model.OutageCopying || slices.Contains(risks, model.IgnoreBackup) {
		return nil
	}
	return []choice{offer(rollbackCommand(up, append(risks, model.IgnoreBackup)), "the undo runs even if the copy fails again")}
}

func chooseRestored(p ledger.Picture, up *model.Upgrade) choice {
	from := "a backup"
	if up.Outage.Unknown {
		from = "the backup of the outage that is not on record"
	} else if backups := outage.Backups(up.Outage, p.Members); backups != "" {
		from = backups
	}
	return offer(rollbackCommand(up, []string{model.IgnoreData}), "only after you have restored the data from "+from)
}

// RefuseUndo returns an error if a rollback would start the old version on converted data.
func RefuseUndo(p ledger.Picture, up *model.Upgrade) error {
	why := outage.Irreversible(up, p.Members)
	if why == "" {
		return nil
	}
	return model.Problemf(model.Conflict, "%s cannot be rolled back, because %s: stop the service, and use %s",
		runName(up), why, chooseRestored(p, up))
}

// RefuseRisks returns the error for a rollback that lacks the operator's consent. started is a host's reason, or "".
func RefuseRisks(up *model.Upgrade, risks []string, started string) error {
	lines := []string{runName(up) + " was not rolled back, because " + outage.UndoWarning(up, risks)}
	if saved := outage.SavedAt(up.Outage); !saved.IsZero() {
		lines = append(lines, "the backup is "+timetext.Span(max(time.Since(saved), time.Second).Round(time.Second))+" old")
	}
	if started != "" {
		lines = append(lines, started)
	}
	lines = append(lines, "to go back all the same, run `"+rollbackCommand(up, risks)+"`")
	return &model.Problem{Kind: model.Conflict, Messages: lines}
}

// holdIssues returns a finding for each instance that is held, or must be, and that no outage has.
func holdIssues(p ledger.Picture) (all []model.Finding) {
	outages := p.Outages()
	for _, id := range slices.Sorted(maps.Keys(p.Members)) {
		for _, in := range p.Members[id].Services {
			why := outage.Stray(id, in, outages, p.ServiceData.Points)
			f := model.Finding{Name: model.FindingMigrations, Member: p.Members[id].Name, Service: in.Service,
				Remedy: "upgrade it with a package that fits the data; or release the service there, and adopt such a package"}
			switch {
			case outage.Covers(outages, id, in.Service), in.Hold == nil && why == "":
				continue
			case in.Hold == nil:
				f.What = in.Service + " must be stopped, because " + why
			case in.Hold.Origin != "":
				f.What = in.Service + " is kept from starting by an outage that is not on record, so its data is unknown"
				f.Remedy = "stage a package of it; then " + seeWaysOut("")
			default:
				f.What = in.Service + " is kept from starting, because " + cmp.Or(why, "its version may not fit the data")
			}
			all = append(all, f)
		}
	}
	return all
}

// outageIssues returns a finding for each outage that keeps a service stopped, or its data in doubt.
func outageIssues(p ledger.Picture) (all []model.Finding) {
	add := func(o *model.Outage, remedy string) {
		all = append(all, model.Finding{Name: model.FindingMigrations, What: outage.Standing(o, p.Members), Remedy: remedy})
	}
	for _, o := range p.ServiceData.Outages {
		if outage.Unfinished(&o, p.Members) {
			add(&o, "with the same or a corrected package staged, "+seeWaysOut(o.Package))
		}
	}
	for _, up := range p.Runs {
		if awaitsSilentHost(up) {
			all = append(all, model.Finding{Name: model.FindingMigrations,
				What: "the outage of " + up.Outage.Package + " cannot end", Remedy: Obstructed(up)})
		}
		if up.Status() != "working" && up.Phase != model.PhaseFinished && outage.Unfinished(up.Outage, p.Members) {
			add(up.Outage, seeWaysOut(target.Long(up.Archive)))
		}
	}
	return append(all, holdIssues(p)...)
}
