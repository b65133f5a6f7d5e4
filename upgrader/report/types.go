package report

import "github.com/theseusd/theseus/internal/runview"

// These are the parts of the tracking profile and of the history.
type (
	// WaitingFor describes an upgrade's current wait to users.
	WaitingFor = runview.WaitingFor
	// Action is an operation that an operator can request now.
	Action = runview.Action
	// Past summarizes an ended upgrade for the history list.
	Past = runview.Past
	// PastUpgrade holds the details of an ended upgrade.
	PastUpgrade = runview.PastUpgrade
	// PastMember is one member's result in an ended upgrade.
	PastMember = runview.PastMember
	// PastOptions holds the options of a run.
	PastOptions = runview.PastOptions
	// StepTime is the period that a member spent in one step.
	StepTime = runview.StepTime
	// HandOver is a leadership transfer during an upgrade.
	HandOver = runview.HandOver
	// Impact is an upgrade's effect on one member's clients, as probed by other members.
	Impact = runview.Impact
	// Moment holds a member's slowest response until the next Moment.
	Moment = runview.Moment
	// PointOfNoReturn describes each service's point of no return in an upgrade.
	PointOfNoReturn = runview.PointOfNoReturn
)
