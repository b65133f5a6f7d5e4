package report

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/runview"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// causesOf returns the typed causes of the wait of the run in p. Package runview has their words.
func causesOf(p ledger.Picture) []runview.Cause {
	up := p.Upgrade
	goesOn := p.NoLeader == "" && !up.Stop && up.Rollback == "" && !up.Outage.Active()
	if !goesOn || up.Phase == model.PhaseStaged || up.Phase == model.PhaseFailed {
		return nil
	}
	if j := p.Job; j != nil && j.State == model.JobFailed && !rollout.Undoing(j) {
		return []runview.Cause{{Kind: runview.CauseMigration, Name: j.Action, Detail: j.Error}}
	}
	if up.Phase != model.PhaseRolling || up.Turn != nil {
		return nil
	}
	return append(bakeCauses(p), holdCauses(p)...)
}

func waitingHosts(p ledger.Picture) []string {
	var ids []string
	for _, row := range p.Upgrade.Members {
		if row.Step == model.StepWaiting {
			ids = append(ids, row.ID)
		}
	}
	return shownNames(p, ids)
}

func bakeCauses(p ledger.Picture) (all []runview.Cause) {
	up := p.Upgrade
	if !dispatch.Baking(up) || up.Bake == nil {
		return nil
	}
	whole := dispatch.BakeTime(up.Options)
	baked := timetext.Span(min(up.Bake.Passed, whole).Round(time.Second)) + " of " + timetext.Span(whole)
	for _, w := range up.Bake.Waits() {
		c := runview.Cause{Kind: runview.CauseFirstIll, Hosts: shownNames(p, []string{w.Member}), Detail: w.Why, Baked: baked}
		switch w.Cause {
		case model.BakeAlert, model.BakeAlertRepeated: // see holdCauses
			continue
		case model.BakeSilent:
			c.Kind = runview.CauseFirstDown
		case model.BakeApproval:
			c = runview.Cause{Kind: runview.CauseApproval, Hosts: waitingHosts(p)}
		}
		all = append(all, c)
	}
	if up.Bake.Wait == nil && up.Bake.Passed < whole {
		all = append(all, runview.Cause{Kind: runview.CauseBake, Hosts: shownNames(p, up.Options.First), Baked: baked})
	}
	return all
}

// holdCauses returns the blackouts and the alerts that hold a waiting host now, or that stop the clock of a bake.
func holdCauses(p ledger.Picture) (all []runview.Cause) {
	up, now := p.Upgrade, time.Now()
	due := p.DueHolds(up, now)
	for _, h := range p.HoldsOf(up, now) {
		if len(h.First) > 0 && dispatch.Baking(up) {
			all = append(all, runview.Cause{Kind: runview.CauseAlerts, Name: h.Name, Hosts: shownNames(p, h.Hosts), Detail: h.Why})
		}
	}
	for _, h := range due {
		c := runview.Cause{Kind: runview.CauseAlerts, Name: h.Name, Hosts: shownNames(p, h.Hosts), Detail: h.Why}
		if h.Cause == model.WaitBlackout {
			c.Kind = runview.CauseBlackout
			c.Detail = p.Holds.Blackout(h.Name).Reason
			c.Until = h.Until
		}
		listed := slices.ContainsFunc(all, func(other runview.Cause) bool { return other.Kind == c.Kind && other.Name == c.Name })
		if !listed {
			all = append(all, c)
		}
	}
	return all
}
