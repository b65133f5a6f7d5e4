package legacy

import "strings"

// StagingWaitsFor precedes the awaited members in the API's description of a staging. No field lists them.
const StagingWaitsFor = ", and waits for "

// StagingAwaits returns what a staging waits for, such as "n3 to verify its copy", or "" if its description
// names no member.
func StagingAwaits(description string) string {
	_, awaited, _ := strings.Cut(description, StagingWaitsFor)
	awaited, _, _ = strings.Cut(awaited, ": ") // a remedy may follow
	return awaited
}
