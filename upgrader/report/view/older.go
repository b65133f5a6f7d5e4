package view

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
)

// predatesResults reports whether a run's try has begun below protocol level 13. See model.Upgrade.KeepsResult.
func (r Run) predatesResults() bool { return r.StartedBy == "" && r.Status != "staged" }

// withTypedFailures returns a run from below protocol level 13 as later levels record it: each reason is only a cause, and
// Failures has the rest. It returns any other run as it is.
func (r Run) withTypedFailures() Run {
	if !r.predatesResults() || r.Failures != nil {
		return r
	}
	r.Failures = []model.Failure{}
	split := func(member, reason string) string {
		if reason == "" {
			return ""
		}
		f := legacy.Failure(reason)
		f.Member = member
		r.Failures = append(r.Failures, f)
		return f.Cause
	}
	r.Nodes = slices.Clone(r.Nodes)
	for i, n := range r.Nodes {
		if w := n.work(); w.Failure != "" {
			w.Failure = split(n.ID, w.Failure)
			r.Nodes[i].Host = &w
		}
		if n.At(model.StepFailed, model.StepReverted, model.StepReverting) {
			r.Nodes[i].Reason = split(n.ID, n.Reason)
		}
	}
	r.Failure = split("", r.Failure)
	if r.Status == "failed" {
		r.FinalState = split("", r.FinalState)
	}
	return r
}
