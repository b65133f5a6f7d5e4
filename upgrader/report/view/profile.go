package view

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/legacy"
)

// Profile returns the tracking profile, from which users and Digital Rebar's clients read a run. Its params are the
// fields of r, with the summary.
func (r Run) Profile() model.Profile {
	summary := Summarize(r)
	r.Summary = &summary
	profile := model.Profile{Name: model.TrackingProfile, ReadOnly: true, Description: "The state of the system upgrade"}
	profile.Fill()
	for field, value := range reflect.ValueOf(r).Fields() {
		name, optional := strings.CutSuffix(field.Tag.Get("json"), ",omitzero")
		if !optional || !value.IsZero() {
			profile.Params[name] = value.Interface()
		}
	}
	return profile
}

// Decode reads a tracking profile of any release.
func Decode(profile json.RawMessage) (Run, error) {
	var decoded struct {
		Params struct {
			Run
			Known *bool `json:"needs-operator"` // the first releases lack it
		}
	}
	if err := json.Unmarshal(profile, &decoded); err != nil {
		return Run{}, fmt.Errorf("read the state of the run: %w", err)
	}
	r := decoded.Params.Run
	r.WaitingFor.addParts()
	if r.StagedBy == "" && r.RollBack != "" { // the release that is being upgraded has only the transcript
		r.Failure = legacy.RollbackCause(r.Transcript)
	}
	switch {
	case r.Summary != nil: // release 1.7 has the whole answer only there
		r.NeedsOperator = r.Summary.NeedsYou
	case decoded.Params.Known != nil:
		r.NeedsOperator = *decoded.Params.Known
	case r.Status == "failed":
		r.NeedsOperator = r.AskedBy == "" || r.RollBack == model.BackFailed
	case r.WaitingFor != nil:
		r.NeedsOperator = r.WaitingFor.ForOperator()
	default:
		r.NeedsOperator = r.Paused != nil
	}
	return r.withTypedFailures(), nil
}
