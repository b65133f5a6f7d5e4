package turn

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file applies blackouts, alerts and approvals to a bake.

// alertedHosts returns the first hosts whose clock an alert stops, whatever else is wrong with them.
func alertedHosts(p ledger.Picture, up *model.Upgrade) (all []firstHost) {
	for _, h := range p.HoldsOf(up, time.Now()) {
		cause := model.BakeAlert
		if h.Cause == model.WaitAlertRepeated {
			cause = model.BakeAlertRepeated
		}
		for _, row := range spec.FirstHosts(up) {
			listed := slices.ContainsFunc(all, func(other firstHost) bool { return other.Member == row.ID && other.Cause == cause })
			if slices.Contains(h.First, row.ID) && !listed {
				all = append(all, firstHost{BakeWait: model.BakeWait{Member: row.ID, Cause: cause, Why: "it is held until " + h.Why}})
			}
		}
	}
	return all
}

// othersHeld reports whether none of the waiting hosts could begin. The first hosts are then watched on, as in a closed window.
func othersHeld(p ledger.Picture, up *model.Upgrade) bool {
	var held []string
	for _, h := range p.HoldsOf(up, time.Now()) {
		held = append(held, h.Hosts...)
	}
	free := func(row model.Progress) bool { return row.Step == model.StepWaiting && !slices.Contains(held, row.ID) }
	return !slices.ContainsFunc(up.Members, free)
}

// consent is the state of a run's alerts and approvals. When it changes, the watch looks at once.
type consent struct {
	alerts     bool
	repeated   bool // one of them has fired twice
	unapproved int  // updates, once the time of the bake has passed
	waived     bool // a person has waived the bake of one of its updates
}

func (a *Agent) consentOf(p ledger.Picture, up *model.Upgrade) (consent, error) {
	alerted := alertedHosts(p, up)
	return fsm.Read(a.Records, func(v *fsm.View) (c consent, err error) {
		c.alerts = len(alerted) > 0
		c.repeated = slices.ContainsFunc(alerted, func(h firstHost) bool { return h.Cause == model.BakeAlertRepeated })
		rule, err := approvalRule(v, up)
		if err != nil || !rule.RequireApproval && len(rule.Approved) == 0 {
			return c, err
		}
		lacking := map[string]bool{}
		for _, row := range up.Members {
			for _, u := range PlannedUpdates(up, row.ID) {
				c.waived = c.waived || rule.Approved[patch.VersionOf(u)].Now
				if up.Bake.Passed >= spec.BakeTime(up.Options) && rule.LacksApproval(u) {
					lacking[patch.VersionOf(u)] = true
				}
			}
		}
		c.unapproved = len(lacking)
		return c, nil
	})
}

// needsApproval reports whether a host still lacks one of the unapproved updates, which another patch may have installed. The hosts'
// records are too large for consentOf, which is polled.
func (w *bakeWatch) needsApproval(up *model.Upgrade) (bool, error) {
	if w.consent.unapproved == 0 {
		return false, nil
	}
	return fsm.Read(w.Records, func(v *fsm.View) (bool, error) {
		rule, err := approvalRule(v, up)
		if err != nil {
			return false, err
		}
		for _, row := range up.Members {
			h, err := v.HostProof(row.ID)
			if err != nil {
				return false, err
			}
			for _, u := range PlannedUpdates(up, row.ID) {
				if h.MayLack(u) && rule.LacksApproval(u) {
					return true, nil
				}
			}
		}
		return false, nil
	})
}

// approvalRule returns the part of a run's rule that LacksApproval reads.
func approvalRule(v *fsm.View, up *model.Upgrade) (patch.ProofRule, error) {
	terms := OwnTerms(up)
	approved, err := v.Approved(terms.Run, terms.Schedule)
	return patch.ProofRule{RequireApproval: terms.RequireApproval, Withheld: up.Withheld, Approved: approved}, err
}
