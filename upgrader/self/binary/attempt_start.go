package binary

import "time"

const (
	shortestStart = 30 * time.Second
	startFactor   = 10 // startup timeout as a multiple of the trial run's duration
)

// trialRecord stores the results of a binary's trial runs that the watcher needs.
type trialRecord struct {
	V     int           `json:"v"`
	Image string        `json:"image"`
	Beats bool          `json:"beats,omitempty"` // unused; release 1.8 writes it, and the reader is strict
	Took  time.Duration `json:"took"`
}

// Tried records a trial run of a candidate binary. If the same binary is tried several times, the
// record keeps the longest duration.
func (r Attempts) Tried(report SelfCheckReport) error {
	t := trialRecord{V: SidecarVersion, Image: report.Image, Took: report.Took}
	var before trialRecord
	if found, err := r.files.Read("tried", &before); err == nil && found && before.Image == t.Image {
		t.Took = max(t.Took, before.Took)
	}
	return r.files.Write("tried", t)
}

// StartOf returns the startup timeout for an image, or 0 if the image has had no trial run.
func (r Attempts) StartOf(image string) time.Duration {
	var t trialRecord
	found, err := r.files.Read("tried", &t)
	if err != nil || !found || t.Image != image {
		return 0
	}
	return max(shortestStart, startFactor*t.Took)
}
