package patching

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/estate/proof"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/hosts/proving"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file applies blackouts, alerts and approvals to a bake.

// alertOn describes the alerts that stop the clock of a first host, or returns "".
func alertOn(p ledger.Picture, id string) string {
	for _, h := range p.HoldsOf(p.Upgrade, time.Now()) {
		if slices.Contains(h.First, id) {
			return "it is held until " + h.Why
		}
	}
	return ""
}

// othersHeld reports whether none of the waiting hosts could begin. The first hosts are then watched on, as in a closed window.
func othersHeld(p ledger.Picture) bool {
	var held []string
	for _, h := range p.HoldsOf(p.Upgrade, time.Now()) {
		held = append(held, h.Hosts...)
	}
	free := func(row model.Progress) bool { return row.Step == model.StepWaiting && !slices.Contains(held, row.ID) }
	return !slices.ContainsFunc(p.Upgrade.Members, free)
}

// consent is the state of a run's alerts and approvals. When it changes, the watch looks at once.
type consent struct {
	alerts     bool
	unapproved int  // updates, once the time of the bake has passed
	waived     bool // a person has waived the bake of one of its updates
}

func (a *Agent) consentOf(p ledger.Picture) (consent, error) {
	up := p.Upgrade
	alerts := slices.ContainsFunc(up.Options.First, func(id string) bool { return alertOn(p, id) != "" })
	terms := proving.OwnTerms(up)
	return fsm.Read(a.Records, func(v *fsm.View) (c consent, err error) {
		c.alerts = alerts
		rule := proof.Rule{RequireApproval: terms.RequireApproval, Withheld: up.Withheld}
		if rule.Approved, err = v.Approved(terms.Run, terms.Schedule); err != nil || !rule.RequireApproval && len(rule.Approved) == 0 {
			return c, err
		}
		lacking := map[string]bool{}
		for _, row := range up.Members {
			for _, u := range proving.Planned(up, row.ID) {
				c.waived = c.waived || rule.Approved[proof.VersionOf(u)].Now
				if up.Bake.Passed >= dispatch.BakeTime(up.Options) && rule.LacksApproval(u) {
					lacking[proof.VersionOf(u)] = true
				}
			}
		}
		c.unapproved = len(lacking)
		return c, nil
	})
}
