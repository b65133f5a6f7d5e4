//go:build !thorough

package e2e

import "time"

// The sizes of the costliest tests in `make test`; suite_scale_thorough_test.go has the full ones.
const (
	itemProfiles   = 100      // of itemsPerProfile items each
	chaosRuns      = 1        // of 25 kinds, drawn by the seed
	deaths         = 1        // at a crash point that is drawn by the seed
	joinDeaths     = 1        // the same while a joiner installs its first snapshot
	badBuilds      = 1        // builds that fail to run, chosen by the seed
	badUnits       = 1        // the same under systemd: one that dies
	badCanaries    = 1        // builds that run but do not work
	largestStopped = 3        // members of a cluster in which each is stopped once
	resumedUpload  = 16 << 20 // bytes added to the package whose upload is resumed

	// loadPace is what each client of the load waits between its requests.
	loadPace = 300 * time.Millisecond
)

// quickstartEnv shortens the probation of the quickstart's upgrades with the CLI.
var quickstartEnv = []string{"THESEUS_PROBATION=1s"}
