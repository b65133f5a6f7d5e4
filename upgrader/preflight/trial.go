package preflight

import (
	"fmt"
	"time"
)

// The code in trial*.go runs another binary on copies of this member's records and compares its results
// with this version's. It covers the current records, the commands since staging, one command of
// every type, and a scenario of a cluster's whole history.
//
// A Runner performs one run at a time and keeps the copy that runs start from. It never touches the
// live records.
//
// A trial replays commands, because a build can read old records correctly and still apply new commands differently.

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
