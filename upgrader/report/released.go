package report

import (
	"github.com/theseusd/theseus/internal/runview"
	"github.com/theseusd/theseus/model"
)

// These released types take their fields from the view. An alias would change the types of the functions that return them.
type (
	// WaitingFor describes an upgrade's current wait to users.
	WaitingFor runview.WaitingFor
	// Action is an operation that an operator can request now. It is for the dashboard and other programs.
	Action runview.Action
	// Past summarizes an ended upgrade for the history list.
	Past runview.Past
	// PastOptions holds the options of a run.
	PastOptions runview.PastOptions
	// StepTime is the period that a member spent in one step.
	StepTime runview.StepTime
	// HandOver is a leadership transfer during an upgrade.
	HandOver runview.HandOver
	// Moment holds a member's slowest response until the next Moment.
	Moment runview.Moment
	// PointOfNoReturn describes each service's point of no return in an upgrade.
	PointOfNoReturn runview.PointOfNoReturn
	// servicePass is the type of a field of PastUpgrade.
	servicePass runview.Pass
)

// ForOperator reports whether the wait can end only through an operator's action.
func (w *WaitingFor) ForOperator() bool { return (*runview.WaitingFor)(w).ForOperator() }

// ProfileOf returns the tracking profile of a view. Its params have the released types, which a program may assert.
// actions is nil if they are unknown.
func ProfileOf(r runview.Run, actions []Action) model.Profile {
	profile := r.Profile()
	if actions != nil {
		profile.Params["actions"] = actions
	}
	if r.WaitingFor != nil {
		profile.Params["waiting-for"] = (*WaitingFor)(r.WaitingFor)
	}
	if r.Point != nil {
		profile.Params["point-of-no-return"] = (*PointOfNoReturn)(r.Point)
	}
	if r.HandOvers != nil {
		profile.Params["hand-overs"] = releasedHandOvers(r.HandOvers)
	}
	return profile
}

func releasedHandOvers(all []runview.HandOver) (released []HandOver) {
	for _, one := range all {
		released = append(released, HandOver(one))
	}
	return released
}

func releasedPasses(all []runview.Pass) (released []servicePass) {
	for _, one := range all {
		released = append(released, servicePass(one))
	}
	return released
}

func releasedSteps(all []runview.StepTime) []StepTime {
	released := []StepTime{}
	for _, one := range all {
		released = append(released, StepTime(one))
	}
	return released
}

// Impact is an upgrade's effect on one member's clients, as probed by other members.
type Impact struct {
	Out    string   `json:"out-of-service"` // the longest wait for a new connection to be served: 312ms; 0s if it stayed up
	Stall  string   `json:"longest-stall"`  // the longest wait for a write or a consistent read
	Probes int      `json:"probes"`
	Failed int      `json:"failed-probes"`
	Series []Moment `json:"series,omitempty"` // older entries cover longer intervals
}

func releasedImpact(i *runview.Impact) *Impact {
	if i == nil {
		return nil
	}
	released := &Impact{Out: i.Out, Stall: i.Stall, Probes: i.Probes, Failed: i.Failed}
	for _, m := range i.Series {
		released.Series = append(released.Series, Moment(m))
	}
	return released
}
