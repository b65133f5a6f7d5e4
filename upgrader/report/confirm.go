package report

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// States returns the states that bind the actions on a run, and those of the hosts that have a turn in it.
func States(p ledger.Picture, up *model.Upgrade, actions []view.Action) confirm.Set {
	set := confirm.Set{}
	for _, a := range actions {
		set.Add(fsm.RunState(confirm.Kind(a.ID), up))
	}
	if up.Status() != "working" { // options may allow a start that is not offered
		set.Add(fsm.RunState(confirm.Start, up))
	}
	estate := p.Estate()
	for _, turn := range up.Turns() {
		set.Add(fsm.LeaseState(p.Members[turn.Member].Name, estate))
	}
	return set
}

// AlertsState returns the state that binds the acceptance of the alerts that hold a run.
func AlertsState(p ledger.Picture, up *model.Upgrade) confirm.State {
	facts := []string{fsm.RunState(confirm.Resume, up).Value}
	for _, h := range (lease.HoldRecord{Sources: p.Holds.Sources}).Of(up, p.Estate(), time.Now()) {
		facts = append(facts, slices.Sorted(slices.Values(h.IDs))...)
	}
	return confirm.Of(confirm.Alerts, up.ID, facts)
}
