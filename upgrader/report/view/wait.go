package view

import (
	"slices"

	"github.com/theseusd/theseus/model/spec"
)

// WaitingFor describes an upgrade's current wait to users.
type WaitingFor struct {
	What    string   `json:"what"` // set by Render
	Since   string   `json:"since"`
	Until   string   `json:"until,omitempty"`   // RFC 3339; for display only
	Then    string   `json:"then,omitempty"`    // what happens at that time
	Timeout bool     `json:"timeout,omitempty"` // true if Until is a timeout, which a normal wait does not reach
	Why     string   `json:"why,omitempty"`     // the obstacle, which is also appended to What
	Choices []string `json:"choices"`           // set by Render
	// Confirming is set while an upgrade of services waits for its final probes, which may still fail it.
	Confirming bool `json:"confirming,omitempty"`

	// These are the parts of What and Choices. Code reads only the parts.
	For        Party         `json:"for,omitempty"`
	Subject    string        `json:"subject,omitempty"`     // the awaited event, or why the operator is awaited
	StartHolds string        `json:"start-holds,omitempty"` // the blackouts and alerts that would refuse a start
	Options    []spec.Choice `json:"options,omitempty"`
}

// Party says whom a run waits for. It is "" if the run waits for the event in WaitingFor.Subject.
type Party string

const (
	Operator Party = "operator"
	Nobody   Party = "nobody" // the run has ended, and needs no repair
)

// ForOperator reports whether the wait can end only through an operator's action.
func (w *WaitingFor) ForOperator() bool { return !slices.Contains(w.Options, spec.Wait) }

// Await replaces the party and the subject.
func (w *WaitingFor) Await(party Party, subject string) {
	w.For = party
	w.Subject = subject
}

// Render sets What and Choices from their parts.
func (w *WaitingFor) Render() {
	w.What = w.Awaited()
	if w.Why != "" && w.Why != w.Subject {
		w.What += "; blocked by: " + w.Why
	}
	w.Choices = nil
	for _, c := range w.Options {
		w.Choices = append(w.Choices, c.String())
	}
}

// Awaited returns What without the obstacle.
func (w *WaitingFor) Awaited() string { return join(w.Whom("the operator"), "; ", w.startText()) }

// Whom returns the party and the subject. operator is the word for that party.
func (w *WaitingFor) Whom(operator string) string {
	switch w.For {
	case Operator:
		return join(operator, ": ", w.Subject)
	case Nobody:
		return "nothing: this run has ended"
	}
	return w.Subject
}

func (w *WaitingFor) startText() string {
	if w.StartHolds == "" {
		return ""
	}
	return "a start must wait for " + w.StartHolds
}

// join puts a separator between two texts, unless one is empty.
func join(first, separator, second string) string {
	if first == "" || second == "" {
		return first + second
	}
	return first + separator + second
}

// waitText describes a wait that has no typed cause.
func waitText(w WaitingFor) string {
	if w.Subject == "" { // the summary says in other words whether the operator is needed
		return sentence(w.startText())
	}
	return sentences("it waits for "+join(w.Whom("you"), "; ", w.startText()), thenText(w))
}

func thenText(w WaitingFor) string {
	if w.Until == "" {
		return ""
	}
	return "At " + moment(w.Until) + " " + w.Then
}
