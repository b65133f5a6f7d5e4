package pkgmgr

import "time"

// Archive is a repository of the distribution that gets a new index regularly.
type Archive struct {
	Name  string
	Date  time.Time     // of the host's index; zero if that has none
	Pause time.Duration // the longest plausible time between two indexes
}

// UpdatesPause is the Pause of an archive that publishes each update at once.
const UpdatesPause = 30 * 24 * time.Hour

// Stopped describes an archive whose mirror no longer follows it, or returns "".
func Stopped(archives []Archive, now time.Time) string {
	for _, a := range archives {
		if !a.Date.IsZero() && now.Sub(a.Date) > a.Pause {
			return "the index of " + a.Name + " is of " + a.Date.UTC().Format(time.DateOnly) +
				": check that its mirror is updated, and that the release is still supported"
		}
	}
	return ""
}
