package view

import (
	"reflect"
	"testing"

	"github.com/theseusd/theseus/model/spec"
)

// A summary takes a wait's parts as they are, whatever words they contain.
func TestSummarize_WaitParts(t *testing.T) {
	w := &WaitingFor{Subject: "the operator: a blackout of that name",
		Options: []spec.Choice{spec.Wait, spec.Offer(`theseus host withhold jq --reason "a: b"`, "keep it out")}}
	w.Render()
	s := Summarize(Run{Status: "working", WaitingFor: w})
	if want := "It waits for the operator: a blackout of that name."; s.Next != want {
		t.Errorf("next is %q, want %q", s.Next, want)
	}
	if want := []Choice{{w.Options[1].Command, "keep it out"}}; !reflect.DeepEqual(s.Choices, want) {
		t.Errorf("the choices are %q, want %q", s.Choices, want)
	}
}

// Release 1.7 sends only the texts.
func TestWaitingFor_PartsFromTexts(t *testing.T) {
	options := []spec.Choice{spec.Wait, spec.Offer("theseus run stop u", "stop: now"), spec.Advise("repair n1: it is down")}
	for what, w := range map[string]WaitingFor{
		"n2 to return; blocked by: n3 is down":          {Subject: "n2 to return", Why: "n3 is down"},
		"the operator: paused by admin":                 {For: Operator, Subject: "paused by admin"},
		"the operator; a start must wait for the sales": {For: Operator, StartHolds: "the sales"},
	} {
		w.Options = options
		w.Render()
		old := WaitingFor{What: what, Why: w.Why, Choices: w.Choices}
		old.addParts()
		if !reflect.DeepEqual(old, w) {
			t.Errorf("got %+v, want %+v", old, w)
		}
	}
}
