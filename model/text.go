package model

import (
	"fmt"
	"time"
)

// Counted formats a count with its noun: "1 member", "3 members".
func Counted[N int | int64 | uint64](n N, one string) string {
	if n == 1 {
		return "1 " + one
	}
	return fmt.Sprintf("%d %ss", n, one)
}

// Stamp formats a time for records, events and the audit trail: UTC with milliseconds. The fixed
// width makes stamps sort chronologically and line up.
func Stamp(t time.Time) string { return t.UTC().Format("2006-01-02T15:04:05.000Z") }
