package control

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/upgrader/report"
)

// ExecAnswer is this member's state in the upgrade, as returned by Exec.
type ExecAnswer int

const (
	AlreadyThere ExecAnswer = iota // it runs the staged image
	ItsTurn                        // it has the turn
)

// Exec answers Digital Rebar's request that one member upgrade itself. Members act on the record, not on
// messages, so it only reports the recorded state.
func (r *Status) Exec() (ExecAnswer, error) {
	p, err := r.Look()
	if err != nil {
		return 0, err
	}
	up := p.Default()
	switch {
	case up == nil:
		return 0, report.RefuseAbsent(p)
	case !kind.Of(up).MovesCluster:
		return 0, model.Problemf(model.Conflict, "the current run is %s, which replaces no member's binary; %s", kind.Of(up).Name(up.Archive), report.StatusHint)
	case up.Archive.RunsOn(r.Self):
		return AlreadyThere, nil
	case up.Turn == nil:
		return 0, model.Problemf(model.Conflict, "no member has the turn: the upgrade is %s; %s", up.Phase, report.StatusHint)
	case up.TurnOf(r.Self.ID) == nil:
		return 0, model.Problemf(model.Conflict, "it is the turn of %s", p.Members[up.Turn.Member].Name)
	}
	return ItsTurn, nil
}
