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
