package turn

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file has the rule for a loss that fails no turn: on a first host, it holds the others until it is repaired or accepted.

// remembered holds the losses that a host had at the end or the failure of a run.
type remembered struct {
	Before  condition.Condition `json:"before"`
	Names   []string            `json:"names"`
	Unready []string            `json:"unready,omitempty"` // see Baseline
}

func (r remembered) holding(now condition.Condition) (all []condition.Loss) {
	for _, loss := range now.Losses(r.Before) {
		if loss.Hold != condition.NoHold && slices.Contains(r.Names, loss.Name) {
			all = append(all, loss)
		}
	}
	return all
}

func (one *watch) holding(now condition.Condition) (all []condition.Loss) {
	if one.Closed {
		return nil
	}
	for _, loss := range now.Losses(one.Before) {
		byTurn := loss.Hold == condition.HoldsByTurn && slices.Contains(one.ByTurn, loss.Name)
		if byTurn || loss.Hold == condition.Holds {
			all = append(all, loss)
		}
	}
	return all
}

// losses returns the losses that hold up other hosts. Those of every open run count: a later run may carry the same
// updates, and has seen this host only after them.
func (w watches) losses(now condition.Condition) held {
	parts := now.NetworkLosses(w.Lost)
	var others []condition.Loss
	for _, one := range w.Runs {
		maps.Copy(parts, now.NetworkLosses(one.Before.Network.Parts).Where(acceptable))
		others = append(others, one.holding(now)...)
	}
	for _, r := range w.Remembered {
		others = append(others, r.holding(now)...)
	}
	lost := held{Network: parts.Texts()}
	for _, loss := range others {
		lost.Other = local.AppendMissing(lost.Other, loss.Text)
	}
	slices.Sort(lost.Other)
	return lost
}

// keepLosses ends the watch for new losses in one run.
func (w *watches) keepLosses(run string, one *watch, now condition.Condition) {
	lost := now.NetworkLosses(one.Before.Network.Parts).Where(acceptable)
	others := one.holding(now)
	if len(lost)+len(others) > 0 {
		w.LostIn = max(w.LostIn, run) // an ID begins with its time
	}
	maps.Copy(lost, w.Lost)
	w.Lost = lost
	w.remember(remembered{Before: one.Before, Unready: one.Unready}, others)
	one.Before.Network = condition.Network{}
	one.Closed = true
}

// remember keeps r for just these losses, if there are any.
func (w *watches) remember(r remembered, losses []condition.Loss) {
	r.Names = namesOf(losses)
	if len(r.Names) > 0 {
		w.Remembered = append(w.Remembered, r)
	}
}

func namesOf(losses []condition.Loss) (names []string) {
	for _, loss := range losses {
		names = append(names, loss.Name)
	}
	return names
}

// tidy drops the runs that have ended, and the losses that are repaired or accepted.
func (w *watches) tidy(p ledger.Picture, self string, now condition.Condition) {
	for id, one := range w.Runs {
		up := p.ByID(id)
		if up != nil && up.Options.Accepts(model.IgnoreNetwork) {
			one.Before.Network.Parts = one.Before.Network.Parts.Where(essential)
			one.Closed = one.Closed || up.Options.Accepts(model.IgnoreLosses)
		}
		if up == nil || up.Phase.Status() != "working" {
			w.keepLosses(id, one, now)
		}
		if up == nil || up.Phase == model.PhaseFinished {
			delete(w.Runs, id)
		}
		w.Covered = w.Covered && !hasPassed(up)
	}
	w.forgetRepaired(now)
	for _, up := range p.Runs {
		if up.Member(self) == nil || up.Phase == model.PhaseFailed || up.ID < w.LostIn {
			continue
		}
		if up.Options.Accepts(model.IgnoreNetwork) {
			w.Lost = nil
		}
		if up.Options.Accepts(model.IgnoreLosses) {
			w.Remembered = nil
		}
	}
}

// hasPassed reports whether a run has let other hosts follow its first ones. up may be nil.
func hasPassed(up *model.Upgrade) bool {
	if up == nil || patch.Purpose(up) == model.PatchSearch {
		return false
	}
	return up.Phase == model.PhaseFinished || up.Bake != nil && up.Bake.Over && up.Status() == "working"
}

func (w *watches) forgetRepaired(now condition.Condition) {
	maps.DeleteFunc(w.Lost, func(text string, was condition.Part) bool { return !w.Covered && now.Network.Parts.Has(text, was) })
	if now.Booting || now.Unknown != "" { // a unit has yet to fail again
		return
	}
	for _, one := range w.Runs {
		if !one.Closed {
			one.ByTurn = namesOf(remembered{Before: one.Before, Names: one.ByTurn}.holding(now))
		}
	}
	if w.Covered {
		return
	}
	earlier := w.Remembered
	w.Remembered = nil
	for _, r := range earlier {
		w.remember(r, r.holding(now))
	}
}
