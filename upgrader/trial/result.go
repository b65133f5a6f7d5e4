package trial

import (
	"fmt"
	"time"
)

// TrialResult is the outcome of a trial run on one member.
type TrialResult struct {
	Findings []string      `json:"findings"` // empty if the binary can take over
	Replayed int           `json:"replayed"` // commands since the upgrade was staged
	Note     string        `json:"note"`     // why the run was limited, or ""
	Took     time.Duration `json:"took"`

	// Outgrown is set if there were more commands since the staging than the trial run can replay.
	Outgrown bool `json:"-"`
}

// Scope describes what the run tested besides reading the records.
func (r TrialResult) Scope() string {
	text := fmt.Sprintf("commands replayed: %d", r.Replayed)
	if r.Note != "" {
		text += " (" + r.Note + ")"
	}
	return text
}
