//go:build !thorough

package e2e

import "time"

// How much `make test` does of what costs the most; scale_thorough_test.go has all.
const (
	itemProfiles   = 100 // of itemsPerProfile items each
	chaosRuns      = 2   // of 20 kinds, drawn by the seed
	deaths         = 2   // at crash points that are drawn by the seed
	joinDeaths     = 2   // the same while a joiner installs its first snapshot
	badBuilds      = 2   // of those that do not live, drawn by the seed
	badUnits       = 2   // the same under systemd: one that dies, and one that hangs
	largestStopped = 3   // members of a cluster in which each is stopped once

	// loadPace is what each client of the load waits between its requests.
	loadPace = 300 * time.Millisecond
)
