//go:build !race || sweep

package simulation

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
)

// This file has the blackouts, alerts and approvals of a year, and the operator's answers to them.

// configure is like command, for a request that is not counted.
func (y *year) configure(what string, do func(*process) error) {
	y.until("a leader", func() bool { return y.leader != nil })
	if !y.ask(what, do) {
		y.fail("%s is refused: %v", what, y.refusal)
	}
}

// blackOut sets a blackout from now until the day after some weeks' windows.
func (y *year) blackOut(on string, weeks int) {
	y.blackOutUntil(on, y.nextOpening().AddDate(0, 0, 7*weeks-6))
	y.darkUntil = max(y.darkUntil, y.week+weeks)
	y.heldUntil = max(y.heldUntil, y.week) + weeks
}

func (y *year) blackOutUntil(on string, until time.Time) {
	b := model.Blackout{Name: fmt.Sprint("b", len(y.judge.blackouts)), On: on, Until: until.UTC().Format(time.RFC3339)}
	y.configure("blackout "+on+" until "+b.Until, func(p *process) error {
		_, err := checkedHosts(p).SetBlackout(p.ctx, b, admin)
		return err
	})
	y.judge.blackouts = append(y.judge.blackouts, blackout{on, time.Now(), until})
}

// restsOnPurpose reports whether a run can do nothing before the end of a blackout, or before an approval that is put off.
func (y *year) restsOnPurpose(up *model.Upgrade) bool {
	if spec.AwaitsApproval(up) {
		return y.week < y.approvesIn
	}
	bakes := spec.Baking(up) && (up.Bake == nil || up.Bake.Wait != nil || up.Bake.Passed < spec.BakeTime(up.Options))
	if up.Phase != model.PhaseRolling || up.Turn != nil || bakes {
		return false
	}
	var held, free bool
	for _, m := range y.members {
		if row := up.Member(m.id); row != nil && row.Step == model.StepWaiting {
			held = held || y.judge.inBlackout(m)
			free = free || !y.judge.inBlackout(m)
		}
	}
	return held && !free
}

func (y *year) watchAlerts(on string) {
	q := model.AlertSourceRequest{AlertSource: model.AlertSource{Name: "shop", Query: "ALERTS", On: on}}
	q.URL = "https://prometheus.invalid" // askPrometheus answers for it
	y.configure("alerts "+on, func(p *process) error {
		_, err := checkedHosts(p).SetAlertSource(p.ctx, q, admin)
		return err
	})
	y.judge.source = &q.AlertSource
}

func (y *year) newSeries() string { return fmt.Sprintf("{alert=%d}", len(y.judge.fired)) }

// inIncident lets a series fire meanwhile, or until the operator repairs its cause. With "" Prometheus does not answer.
func (y *year) inIncident(series string, meanwhile func()) {
	if j := y.judge; j.source != nil && j.incident == nil {
		y.note("incident", series)
		j.incident = &incident{series: series, since: time.Now()}
		j.fired[series]++
		defer y.endIncident()
	}
	meanwhile()
}

func (y *year) endIncident() {
	if y.judge.incident != nil {
		y.note("the incident ends")
		y.judge.incident = nil
		y.acted = time.Now()
	}
}

func (y *year) fireTwice() {
	series := y.newSeries()
	for range 2 {
		y.inIncident(series, func() { y.pass(alertLag) })
		y.pass(alertLag)
	}
}

// answerAlerts reports whether a call about alerts has a reason. The operator then removes or accepts it.
func (y *year) answerAlerts(call model.OperatorCall) bool {
	in, cause := y.judge.incident, call.Wait.Cause
	switch {
	case cause == model.WaitAlertRepeated:
		for series, times := range y.judge.fired {
			if series != "" && times > 1 && strings.Contains(call.Cause, series) {
				y.acceptAlerts(call.Run)
				return true
			}
		}
		return false
	case in == nil, (in.series == "") != (cause == model.WaitAlertsUnknown || cause == "alerts-silent"):
		return false
	case in.lostURL:
		y.watchAlerts(y.judge.source.On)
	case y.drawn && call.Run != "" && oneIn(y.rng, 2):
		y.acceptAlerts(call.Run)
		return true
	}
	y.commands = append(y.commands, "resolve")
	y.endIncident()
	return true
}

func (y *year) acceptAlerts(run string) {
	if in := y.judge.incident; in != nil {
		in.accepted = append(in.accepted, run)
	}
	y.command("accept", func(p *process) error {
		return controls(p).Continue(target.With(p.ctx, run), []byte(`{"ignore": ["alerts"]}`), admin)
	})
}

func (y *year) requireApproval() {
	y.changeSchedule(func(s *model.PatchSchedule) { s.Options.RequireApproval = true })
}

// approveList approves the list that Theseus shows for a run, and reports whether it had a version that was not approved before.
func (y *year) approveList(up *model.Upgrade, now bool) (news bool) {
	var list model.ApprovalList
	y.configure("approve "+y.alias(up.ID)+field(" now", now), func(p *process) (err error) {
		if list, err = checkedHosts(p).ApprovalList(up.ID); err == nil && len(list.Updates) > 0 {
			_, err = checkedHosts(p).Approve(p.ctx, up.ID, model.ApprovalRequest{Digest: list.Digest, Now: now}, admin)
		}
		return err
	})
	for _, u := range list.Updates {
		r := y.archive[u.Packages[0]][number(u.Version)]
		c := consent{scopeOf(up), r}
		news = news || !y.judge.approved[c] || y.judge.takenBack[c]
		y.judge.noteApproval(up, r, now)
	}
	y.approved = time.Now()
	return news
}

// approveEarly approves the runs that bake, without a call.
func (y *year) approveEarly(now bool) {
	for _, up := range y.Runs {
		if spec.Baking(up) && up.Bake != nil && (now || y.judge.optionsOf(up).RequireApproval) {
			y.approveList(up, now)
		}
	}
}

// approveLate lets some windows pass without an approval.
func (y *year) approveLate(weeks int) {
	if slices.ContainsFunc(y.members, y.judge.guarded) {
		y.approvesIn = y.week + weeks + 1
		y.note("no approval before week", fmt.Sprint(y.approvesIn))
		y.heldUntil = max(y.heldUntil, y.week) + weeks
	}
}

// windowWithWaiver lets production follow staging in the same window.
func (y *year) windowWithWaiver() {
	y.window()
	y.approveEarly(true)
	y.settle(restsInWindow)
}

func (y *year) drawBlackout() {
	y.blackOut(pick(y.rng, "", "env=production", pick(y.rng, y.members...).id), 1+y.rng.IntN(2))
}

func (y *year) drawIncident(meanwhile func()) {
	y.inIncident(pick(y.rng, y.newSeries(), y.newSeries(), ""), meanwhile)
}
