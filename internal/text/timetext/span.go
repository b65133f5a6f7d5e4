package timetext

import (
	"strings"
	"time"
)

// Span formats a duration without trailing zero units: 1h instead of 1h0m0s.
func Span(d time.Duration) string {
	text := d.String()
	if strings.HasSuffix(text, "m0s") {
		text = strings.TrimSuffix(text, "0s")
	}
	if strings.HasSuffix(text, "h0m") {
		text = strings.TrimSuffix(text, "0m")
	}
	return text
}

// InHours rewrites a duration as Span does, so that 3d and 72h compare equal. It returns an invalid one unchanged.
func InHours(text string) string {
	d, err := Duration(text)
	if err != nil {
		return text
	}
	return Span(d)
}
