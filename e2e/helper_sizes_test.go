//go:build !thorough

package e2e

import "time"

// The sizes of the costliest tests in `make test-all`; helper_sizes_thorough_test.go has the full ones.
const (
	itemProfiles  = 100      // profiles to migrate, with itemsPerProfile items each
	deaths        = 1        // crashes; the seed picks the crash point
	badBuilds     = 1        // builds that fail to run, chosen by the seed
	badUnits      = 1        // builds that fail under systemd; the one used here exits
	badCanaries   = 1        // builds that run but do not work
	resumedUpload = 16 << 20 // bytes added to the package whose upload is resumed

	// loadPace is how long each load client waits between its requests.
	loadPace = 300 * time.Millisecond
)

// quickstartEnv shortens the probation of the quickstart's upgrades with the CLI.
var quickstartEnv = []string{"THESEUS_PROBATION=1s"}
