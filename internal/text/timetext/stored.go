package timetext

import "time"

// Stored returns the time of a record's timestamp, or the zero time if the timestamp is missing or invalid.
func Stored(stamp string) time.Time {
	t, _ := time.Parse(time.RFC3339Nano, stamp)
	return t
}

// Between returns the time from one stored timestamp to another. It returns 0 and false if one is missing.
func Between(from, to string) (d time.Duration, known bool) {
	start, end := Stored(from), Stored(to)
	if start.IsZero() || end.IsZero() {
		return 0, false
	}
	return end.Sub(start), true
}
