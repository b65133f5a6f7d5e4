package legacy

import "strings"

// StagingAwaits returns what a staging waits for, such as "n3 to verify its copy", or "" if its description
// names no member. Releases up to 1.7 have no field for that.
func StagingAwaits(description string) string {
	_, awaited, _ := strings.Cut(description, ", and waits for ")
	awaited, _, _ = strings.Cut(awaited, ": ") // a remedy may follow
	return awaited
}
