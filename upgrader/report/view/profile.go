package view

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"

	"github.com/theseusd/theseus/model"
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

// Decode reads a tracking profile of this release, or of the one before.
func Decode(profile json.RawMessage) (Run, error) {
	var decoded struct{ Params Run }
	if err := json.Unmarshal(profile, &decoded); err != nil {
		return Run{}, fmt.Errorf("read the state of the run: %w", err)
	}
	return decoded.Params.withTypedFailures(), nil
}
