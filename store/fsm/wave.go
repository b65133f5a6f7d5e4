package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/service"
)

// OpTurnWave grants turns to several hosts of a service at once, or from ServingLevel on to several observers.
const OpTurnWave Op = "turn.wave"

// TurnWave is the next wave of a run. It is refused while any turn is open.
type TurnWave struct {
	ID      string   `json:"id"`
	Run     int      `json:"run"`
	Wave    int      `json:"wave"` // Upgrade.Waves + 1
	Pass    string   `json:"pass"`
	Members []string `json:"members"`
	Back    bool     `json:"back,omitempty"`
	Note    string   `json:"note"`
}

func grantWave(e entry, c TurnWave) error {
	return changeUpgrade(e, c.ID, c.Note, func(u *model.Upgrade) error {
		if err := mayGoTogether(NewView(e.tx), u, c.Members); err != nil {
			return err
		}
		if u.Turn != nil || u.Runs != c.Run || u.Waves+1 != c.Wave || u.Pass != c.Pass || len(c.Members) == 0 {
			return ErrConflict
		}
		if c.Back && !mayRollBack(e, u) || !c.Back && !mayTakeTurn(e, u) {
			return ErrConflict
		}
		turns := make([]model.Turn, len(c.Members))
		for i, id := range c.Members {
			p := u.Member(id)
			if p == nil || slices.Contains(c.Members[:i], id) || c.Back && !revertDue(u, p) || !c.Back && p.Step != model.StepWaiting {
				return ErrConflict
			}
			if p.Attempt++; c.Back {
				p.Step, p.Since = model.StepReverting, e.at
			}
			turns[i] = model.Turn{Member: id, Attempt: p.Attempt, Back: c.Back, Wave: c.Wave}
		}
		u.Waves = c.Wave
		setTurns(u, turns)
		return mayLease(e, lease.Lease{Run: u}, lease.Seen{}, c.Members...)
	})
}

// mayGoTogether returns ErrConflict unless a run may have a wave of some members. A voter never restarts beside another member.
func mayGoTogether(v *View, u *model.Upgrade, ids []string) error {
	if kind.Of(u).HasPasses {
		return nil
	}
	serving, err := atServingLevel(v)
	if err != nil {
		return err
	}
	if !serving || len(ids) > service.MaxUnavailable(u, "") || !kind.Of(u).MovesCluster {
		return ErrConflict
	}
	for _, id := range ids {
		m, err := v.Member(id)
		if err != nil {
			return err
		}
		if !m.Observer {
			return ErrConflict
		}
	}
	return nil
}

// endTurn closes a member's turn, if it has one. The next turn of a wave then becomes Upgrade.Turn.
func endTurn(u *model.Upgrade, member string) {
	if u.TurnOf(member) == nil {
		return
	}
	if u.Turn.Member == member && u.Turn.Wave > 0 {
		u.Wait.Why = "" // keep the wave's elapsed wait, but clear its reason, which was about this member
	}
	setTurns(u, slices.DeleteFunc(u.Turns(), func(t model.Turn) bool { return t.Member == member }))
}

func setTurns(u *model.Upgrade, turns []model.Turn) {
	if u.Turn, u.MoreTurns = nil, nil; len(turns) > 0 {
		u.Turn = &turns[0]
		u.MoreTurns = append(u.MoreTurns, turns[1:]...)
	}
}
