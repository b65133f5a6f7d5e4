package simulation

import (
	"encoding/json"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// This file requires that the result of a try never changes once it has left the record. It also notes the services that a
// run has left down, for needs_judge_test.go.

// resultWorld holds the judge's own notes.
type resultWorld struct {
	results  map[string]string   // as first shown, by the ID of the try
	leftDown map[placed]struct{} // the instances that were reported unhealthy in a failed turn, and not healthy since
}

// placed names an instance.
type placed struct{ member, service string }

// judgedTries bounds the cost of a simulated year. Every try stays among these for several runs.
const judgedTries = 3

func (w *world) checkResults(op fsm.Op, before state) {
	w.noteLeftDown()
	moved := stateOfRuns(before.Picture) != stateOfRuns(w.Picture)
	if moved || w.applied%w.needs.stride == 0 {
		w.checkNeeds()
	}
	if !moved && op != fsm.OpWithhold {
		return
	}
	if err := w.checkHistory(); err != nil {
		w.fail("read the history: %v", err)
	}
}

func stateOfRuns(p ledger.Picture) (state string) {
	for _, up := range p.Runs {
		state += up.RunID() + " " + string(up.Phase) + " "
	}
	return state
}

func (w *world) checkHistory() error {
	v := w.records.View()
	history, err := v.History()
	if err != nil {
		return err
	}
	p := w.Picture
	p.Past = history
	for _, up := range history[:min(len(history), judgedTries)] {
		if w.mayGoOn(up) {
			continue
		}
		if p.Former, err = ledger.WithFormer(v, p.Members, up); err != nil {
			return err
		}
		if p.LeftOut, err = ledger.ReadLeftOut(v, &up); err != nil {
			return err
		}
		w.checkResult(up.RunID(), report.PastView(p, up))
	}
	return nil
}

// mayGoOn reports whether a try is still on record, or is kept for hosts that have missed it.
func (w *world) mayGoOn(up model.Upgrade) bool {
	current := w.ByID(up.ID)
	onRecord := current != nil && current.Runs == up.Runs
	return onRecord || slices.ContainsFunc(w.Parked, up.SameRun)
}

func (w *world) checkResult(try string, v view.Run) {
	s := view.Summarize(v)
	if v.Outcome == model.OutcomeFailed && len(s.Evidence) == 0 {
		w.fail("the history has no cause for %q", s.Headline)
	}
	s.Marks = nil
	s.NeedsYou = false
	shown, _ := json.Marshal(s)
	if first, known := w.results[try]; known && first != string(shown) {
		w.fail("the result of a try has changed from %s to %s", first, shown)
	}
	if w.results == nil {
		w.results = map[string]string{}
	}
	w.results[try] = string(shown)
}

func (w *world) noteLeftDown() {
	maps.DeleteFunc(w.leftDown, func(at placed, _ struct{}) bool {
		in := w.Members[at.member].Instance(at.service)
		return in == nil || in.Healthy
	})
	for _, up := range w.Runs {
		for _, row := range up.Members {
			if up.Phase == model.PhaseFailed && row.Step == model.StepFailed && !isUndone(row) {
				w.noteUnhealthy(row)
			}
		}
	}
}

func isUndone(row model.Progress) bool {
	if row.Withdrawn || row.Host == nil {
		return row.Withdrawn
	}
	undone := row.Host.Undo != nil && row.Host.Undo.Result == model.Undone
	return undone || row.Host.Repaired
}

func (w *world) noteUnhealthy(row model.Progress) {
	for _, in := range w.Members[row.ID].Services {
		touched := row.Host != nil || row.Service == in.Service
		if touched && !in.Healthy {
			if w.leftDown == nil {
				w.leftDown = map[placed]struct{}{}
			}
			w.leftDown[placed{row.ID, in.Service}] = struct{}{}
		}
	}
}
