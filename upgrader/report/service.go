package report

import (
	"cmp"
	"fmt"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file has the parts of the reports that apply only to runs with passes. A pass upgrades one service on
// all of its hosts.

// RollbackPossible reports whether an upgrade can be rolled back now, or once it has started.
func RollbackPossible(p ledger.Picture, up *model.Upgrade) bool {
	return !up.Completed && up.NoReturn == nil && kind.Of(up).CanRevert && len(Bound(p, up)) == 0
}

// PointOf returns the point of no return of an upgrade, or nil if it has none.
func PointOf(up *model.Upgrade) *view.PointOfNoReturn {
	point := &view.PointOfNoReturn{Next: rollout.BeforePoint(up)}
	for _, b := range up.Archive.Services {
		if text := rollout.PointText(up, b.Name); text != "" {
			point.When = append(point.When, text)
		}
	}
	if up.NoReturn != nil {
		point.Passed, point.When = up.NoReturn.At, []string{up.NoReturn.Reason}
	}
	if len(point.When) == 0 {
		return nil
	}
	return point
}

// passesOf returns the passes of an upgrade (one per service), and marks the current pass, if any.
func passesOf(up *model.Upgrade, current string) (all []view.Pass) {
	for _, b := range up.Archive.Services {
		part := service.PassOf(up, b.Name)
		one := view.Pass{Service: b.Name, From: service.LowestVersion(part.Members), To: b.Version, Rollback: service.RollbackRule(up, b.Name),
			Current: b.Name == current, Hosts: len(part.Members)}
		for _, row := range part.Members {
			if rollout.Finished(row) {
				one.Finished++
			}
		}
		all = append(all, one)
	}
	return all
}

// addPasses adds the details of an upgrade of services to its view.
func addPasses(r *view.Run, members map[string]model.Member, up *model.Upgrade) {
	r.Service = up.Archive.Service
	r.Passes = passesOf(up, service.ShownPass(up).Pass)
	r.FromLabel, r.ToLabel = service.Labels(up)
	r.Point = PointOf(up)
	r.UnstageWarning = unstageWarning(up)
	r.ServiceBackups = up.ServiceBackups
	if !up.Completed {
		r.UndoRisks = outage.Risks(up, members)
		r.UndoWarning = outage.UndoWarning(up, r.UndoRisks)
	}
	if up.Outage != nil {
		r.RollbackCopies = up.Outage.Copies
	}
}

// currentRow returns a row with its step and reason brought up to date, because the record still has the
// values from when a rollback ended. Rows of theseusd are returned unchanged.
func currentRow(p ledger.Picture, up *model.Upgrade, row model.Progress) model.Progress {
	switch in := p.Members[row.ID].Instance(row.Service); {
	case in == nil:
	case rollout.Recovered(up, row, in):
		row.Step, row.Reason = model.StepReverted, ""
	case row.Step == model.StepReverting && up.Back == model.BackFailed && in.Image != row.Image:
		row.Step, row.Reason = model.StepDone, "not reverted: the rollback failed before its turn"
		if !in.Healthy {
			row.Step = model.StepFailed
		}
	}
	return row
}

// waveText names the open wave and its hosts that have not finished.
func waveText(p ledger.Picture, up *model.Upgrade) string {
	var ids []string
	for _, t := range up.Turns() {
		ids = append(ids, t.Member)
	}
	return fmt.Sprintf("wave %d of %s (%s)", up.Turn.Wave, cmp.Or(up.Pass, "the observers"), rollout.Names(ids, p.Members))
}

// pointWait describes an upgrade's wait before its point of no return.
func pointWait(run *model.Upgrade) *view.WaitingFor {
	up := service.ShownPass(run)
	w := &view.WaitingFor{Subject: "the operator, before the point of no return: " + rollout.PointText(up, up.Pass),
		Since: waitBegan(up), Options: []choice{
			offerOn(up, "complete", "take the step now; after it the upgrade cannot be rolled back"),
			kind.ChoicesOf(up).Rollback,
			offerOn(up, "unstage", "stop without taking the step; every host stays on the version that it runs")}}
	if rollout.SoaksAtPoint(up) {
		w.Subject = fmt.Sprintf("the end of the soak of %s, before the point of no return: %s",
			timetext.Span(up.Options.Soak), rollout.PointText(up, up.Pass))
		w.Until, w.Then = pointSoaksUntil(up), "the next host takes that step"
		w.Options = append([]choice{spec.Wait}, w.Options...)
	}
	return w
}

// pointSoaksUntil is like SoaksUntil for the soak before the point of no return.
func pointSoaksUntil(up *model.Upgrade) string {
	at := up.SoakedAt
	if at == "" {
		at = waitBegan(up)
	}
	return stampAfter(at, up.Options.Soak-up.Soaked)
}

// serviceIssues calls add for each local change to a service's files that a host reports. It also adds each
// failure in the runs on record, except for an upgrade of theseusd.
func serviceIssues(p ledger.Picture, add func(member, what string)) {
	for id, m := range p.Members {
		for _, in := range m.Services {
			for _, issue := range in.Issues {
				add(id, in.Service+": "+issue)
			}
		}
	}
	for _, prep := range p.Preparations {
		if prep.Stuck() {
			add(prep.Member, prep.Issue(p.Members[prep.Member].Name))
		}
	}
	for _, up := range p.Runs {
		if !kind.Of(up).MovesCluster {
			runFailures(p, up, add)
		}
	}
}

func runFailures(p ledger.Picture, up *model.Upgrade, add func(member, what string)) {
	checked := map[string]bool{} // a host's findings are in each of its rows
	for _, row := range up.Members {
		if !checked[row.ID] {
			for _, f := range row.Findings {
				add(row.ID, "the checks of "+up.Archive.Title()+" found: "+f)
			}
		}
		checked[row.ID] = true
		if in := p.Members[row.ID].Instance(row.Service); up.Phase == model.PhaseVerifying && in != nil && !in.Healthy {
			add(row.ID, "the last health check waits, because "+in.Service+" is not healthy: "+in.Reason)
		}
		if row = currentRow(p, up, row); row.Step != model.StepFailed && row.Step != model.StepReverted || row.Reason == "" {
			continue
		}
		text := fmt.Sprintf("%s failed there at %s: %s", runName(up), row.Since, row.Reason)
		if in := p.Members[row.ID].Instance(row.Service); row.Step == model.StepReverted && in != nil && in.Image == row.Image && in.Healthy {
			text += fmt.Sprintf("; it runs %s again, and needs no repair: %s", model.VersionLabel(in.Version, in.DebVersion), afterRevert(p, up))
		}
		add(row.ID, text)
	}
}
