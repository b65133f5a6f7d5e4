package status

import (
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report"
)

// ExecAnswer says how this member stands to its own swap.
type ExecAnswer int

const (
	AlreadyThere ExecAnswer = iota // it runs the staged image
	ItsTurn                        // it goes now
)

// Exec answers Digital Rebar's call to one member to upgrade itself. A member acts
// on the record and not on a message, so this only says what the record says.
func (r *Reader) Exec() (ExecAnswer, error) {
	p, err := r.look()
	if err != nil {
		return 0, err
	}
	up := p.Upgrade
	switch {
	case up == nil:
		return 0, report.RefuseAbsent(p)
	case !kind.Of(up).MovesCluster:
		return 0, model.Problemf(model.Conflict, "the upgrade on record is that of %s, which restarts no member; %s", up.Archive.Service, report.StatusHint)
	case up.Archive.RunsOn(r.Self):
		return AlreadyThere, nil
	case up.Turn == nil:
		return 0, model.Problemf(model.Conflict, "no member has the turn: the upgrade is %s; %s", up.Phase, report.StatusHint)
	case up.Turn.Member != r.Self.ID:
		return 0, model.Problemf(model.Conflict, "it is the turn of %s", p.Members[up.Turn.Member].Name)
	}
	return ItsTurn, nil
}
