package preflight

import (
	"time"

	"github.com/theseusd/theseus/internal/testrig/fault"
)

// Wall returns the wall-clock time that members compare. In a build with FAULT=clock-ahead it is an hour
// ahead.
func Wall() time.Time {
	if fault.Is("clock-ahead") {
		return time.Now().Add(time.Hour)
	}
	return time.Now()
}
