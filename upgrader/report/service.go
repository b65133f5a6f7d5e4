package report

import (
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// What the reports say of upgrades of services only. All else they say by ledger.Picture.Subject.

// RollbackPossible reports whether an upgrade can be rolled back now, or once it has started.
func RollbackPossible(p ledger.Picture) bool {
	up := p.Upgrade
	return !up.Completed && up.NoReturn == nil && !up.Archive.Restart && len(Bound(p)) == 0
}

// PointOfNoReturn says, for each service of an upgrade that has one, when it can no longer be
// rolled back, and whether that has happened.
type PointOfNoReturn struct {
	When   []string `json:"when"`
	Passed string   `json:"passed,omitempty"` // RFC 3339
	Next   bool     `json:"next"`             // the next turn passes it
}

// PointOf returns the point of no return of an upgrade, or nil if it has none.
func PointOf(up *model.Upgrade) *PointOfNoReturn {
	point := &PointOfNoReturn{Next: rollout.BeforePoint(up)}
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

// servicePass is one row of the param passes.
type servicePass struct {
	Service  string             `json:"service"`
	From     string             `json:"from"`
	To       string             `json:"to"`
	Rollback model.RollbackRule `json:"rollback"`
	Current  bool               `json:"current"` // the param nodes shows this pass
	Hosts    int                `json:"hosts"`
	Finished int                `json:"finished"`
}

// passesOf returns the passes of an upgrade, of which one may be the current one.
func passesOf(up *model.Upgrade, current string) (all []servicePass) {
	for _, b := range up.Archive.Services {
		view, _ := pass.View(up, nil, b.Name)
		one := servicePass{Service: b.Name, From: pass.Lowest(view.Members), To: b.Version, Rollback: pass.Rule(up, b.Name),
			Current: b.Name == current, Hosts: len(view.Members)}
		for _, row := range view.Members {
			if rollout.Finished(row) {
				one.Finished++
			}
		}
		all = append(all, one)
	}
	return all
}

// addServices adds the params of an upgrade of services to those of its Subject.
func addServices(params map[string]any, p ledger.Picture) {
	up := p.Whole().Upgrade
	params["service"], params["progress"] = up.Archive.Service, Percent(up)
	params["from-version"], params["to-version"] = up.From, up.Archive.Version
	params["passes"] = passesOf(up, p.Upgrade.Pass)
	from, to := pass.Labels(up)
	if from != "" {
		params["from-label"] = from
	}
	if to != "" {
		params["to-label"] = to
	}
	if up.Archive.Restart {
		params["restart"] = true
	}
	if point := PointOf(up); point != nil {
		params["point-of-no-return"] = point
	}
	if len(up.ServiceBackups) > 0 {
		params["service-backups"] = up.ServiceBackups
	}
}

// asOfNow returns a row with the step and reason that are true now. The record keeps those with
// which a rollback ended. Rows of theseusd are returned as they are.
func asOfNow(p ledger.Picture, row model.Progress) model.Progress {
	p = p.Whole()
	switch in := p.Members[row.ID].Instance(row.Service); {
	case in == nil:
	case rollout.Recovered(p.Upgrade, row, in):
		row.Step, row.Reason = model.StepReverted, ""
	case row.Step == model.StepReverting && p.Upgrade.Back == model.BackFailed && in.Image != row.Image:
		row.Step, row.Reason = model.StepDone, "not reverted: the rollback failed before its turn"
		if !in.Healthy {
			row.Step = model.StepFailed
		}
	}
	return row
}

// debOf returns the Debian version of a row's instance, or "".
func debOf(m model.Member, row model.Progress) string {
	if in := m.Instance(row.Service); in != nil {
		return in.DebVersion
	}
	return ""
}

// serviceStep says what the host whose turn it is does.
func serviceStep(up *model.Upgrade, row *model.Progress, m model.Member) string {
	switch row.Step {
	case model.StepWaiting:
		return "prepares to restart " + row.Service
	case model.StepReverting:
		return "prepares to revert " + row.Service
	case model.StepDraining:
		return "drains " + row.Service
	case model.StepLeaving:
		return "restarts " + row.Service + " on " + turnVersion(up, row)
	case model.StepProbation:
		return "runs " + row.Service + " " + model.VersionLabel(m.Version, debOf(m, *row)) + " on probation"
	}
	return "has claimed its turn"
}

// turnVersion is the version that a member is to run after its turn.
func turnVersion(up *model.Upgrade, row *model.Progress) string {
	if up.Turn.Back {
		return model.VersionLabel(row.From, row.FromDeb)
	}
	return up.Archive.Label()
}

// rollingServiceFor is rollingFor for a service.
func rollingServiceFor(p ledger.Picture) string {
	up := p.Upgrade
	row := rollout.TurnOf(up)
	switch limit := pass.MaxUnavailable(up, up.Pass); {
	case row == nil && limit > 1:
		return fmt.Sprintf("the next wave, with at most %d instances down", limit)
	case row == nil:
		return "every instance to be healthy before the next one restarts"
	case len(up.MoreTurns) > 0:
		return waveText(p) + " to end"
	}
	name := p.Members[row.ID].Name
	switch row.Step {
	case model.StepProbation:
		return fmt.Sprintf("%s to stay healthy on %s for %s", row.Service, name, rollout.Span(up.Options.Probation))
	case model.StepDraining:
		return fmt.Sprintf("%s to be drained on %s, and to hand over if it leads%s", row.Service, name, stepLimit(up, row.Service))
	case model.StepLeaving:
		return fmt.Sprintf("%s to stop on %s, and %s to start and be healthy%s", row.Service, name, turnVersion(up, row), stepLimit(up, row.Service))
	}
	return fmt.Sprintf("%s to be ready to stop on %s", row.Service, name)
}

// waveText names the open wave and its hosts that have not finished.
func waveText(p ledger.Picture) string {
	var ids []string
	for _, t := range p.Upgrade.Turns() {
		ids = append(ids, t.Member)
	}
	return fmt.Sprintf("wave %d of %s (%s)", p.Upgrade.Turn.Wave, p.Upgrade.Pass, rollout.Names(ids, p.Members))
}

// stepLimit names the manifest's timeout, which ends a step long before the turn's deadline.
func stepLimit(up *model.Upgrade, service string) string {
	return ", " + rollout.Span(up.Archive.Build(service).Timeout) + " at most for each command"
}

const (
	chooseApprove     = "theseus system upgrade complete: take the step now; after it the upgrade cannot be rolled back"
	chooseStopAtPoint = "theseus system upgrade unstage: stop without taking the step; every host stays on the version that it runs"
)

// pointFor is what an upgrade waits for before its point of no return.
func pointFor(p ledger.Picture) *WaitingFor {
	up := p.Upgrade
	w := &WaitingFor{What: "the operator, before the point of no return: " + rollout.PointText(up, up.Pass), Since: waitBegan(up),
		Choices: []string{chooseApprove, ChooseBack, chooseStopAtPoint}}
	if rollout.SoaksAtPoint(up) {
		w.What = fmt.Sprintf("the end of the soak of %s, before the point of no return: %s", rollout.Span(up.Options.Soak), rollout.PointText(up, up.Pass))
		w.Until, w.Then = pointSoaksUntil(up), "the next host takes that step"
		w.Choices = append([]string{"wait"}, w.Choices...)
	}
	return w
}

// pointSoaksUntil is SoaksUntil for the soak before the point of no return.
func pointSoaksUntil(up *model.Upgrade) string {
	at := up.SoakedAt
	if at == "" {
		at = waitBegan(up)
	}
	t, err := time.Parse(time.RFC3339Nano, at)
	if err != nil {
		return ""
	}
	return stampOf(t.Add(up.Options.Soak - up.Soaked))
}

// forServices rewords the choices that speak of theseusd.
func forServices(up *model.Upgrade, choices []string) []string {
	words := map[string]string{
		ChooseBack:     "theseus system upgrade rollback: every host is reverted to its previous version",
		chooseComplete: "theseus system upgrade complete: it cannot be rolled back any more",
	}
	if up.Archive.Restart {
		words[chooseUnstage+", then stage another build"] = chooseUnstage
		words[chooseStop] = "theseus system upgrade unstage: stop after the current step"
	}
	choices = slices.Clone(choices)
	for i, choice := range choices {
		if other, has := words[choice]; has {
			choices[i] = other
		}
	}
	return choices
}

// refuseServiceRollback refuses the rollback of a restart, and of an upgrade past its point of no return.
func refuseServiceRollback(up *model.Upgrade) error {
	switch {
	case up.Archive.Restart:
		return model.Problemf(model.Conflict, "a restart changes no files, so there is nothing to roll back: `theseus system upgrade unstage` stops it")
	case up.NoReturn != nil:
		return model.Problemf(model.Conflict, "the upgrade to %s cannot be rolled back: %s", up.Archive.Title(), rollout.NoReturnText(up))
	}
	return nil
}

// serviceIssues are the drift that hosts report, and what went wrong in the upgrade of services on record.
func serviceIssues(p ledger.Picture, add func(member, what string)) {
	for id, m := range p.Members {
		for _, in := range m.Services {
			for _, issue := range in.Issues {
				add(id, in.Service+": "+issue)
			}
		}
	}
	up := p.Upgrade
	if !up.OfServices() {
		return
	}
	checked := map[string]bool{} // a host's findings are in each of its rows
	for _, row := range up.Members {
		if !checked[row.ID] {
			for _, f := range row.Findings {
				add(row.ID, "the checks of "+up.Archive.Title()+" found: "+f)
			}
		}
		checked[row.ID] = true
		if row = asOfNow(p, row); row.Step != model.StepFailed && row.Step != model.StepReverted || row.Reason == "" {
			continue
		}
		what := "the upgrade to " + up.Archive.Title()
		if up.Archive.Restart {
			what = "the restart of " + up.Archive.Service
		}
		text := fmt.Sprintf("%s failed there at %s: %s", what, row.Since, row.Reason)
		if in := p.Members[row.ID].Instance(row.Service); row.Step == model.StepReverted && in != nil && in.Image == row.Image && in.Healthy {
			text += fmt.Sprintf("; it runs %s again, and needs no repair: %s", model.VersionLabel(in.Version, in.DebVersion), afterRevert(p))
		}
		add(row.ID, text)
	}
}
