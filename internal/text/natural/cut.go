package natural

import "strings"

// Cut returns a text that is longer than limit as its first limit bytes and "...". It drops a split character.
// Stored records hold its results, so they must not change.
func Cut(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "..."
}

// Fit is like Cut, but the dots count towards the limit.
func Fit(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return Cut(text, limit-len("..."))
}
