//go:build thorough

package e2e

import "github.com/theseusd/theseus/e2e/lab"

// The test sizes in `make thorough`.
const (
	itemProfiles   = 1000
	deaths         = 13  // one at each crash point
	joinDeaths     = 100 // all
	badBuilds      = 6   // all
	badUnits       = 4   // all
	badCanaries    = 2   // all
	largestStopped = 5
	resumedUpload  = 300 << 20

	loadPace = lab.LookEvery
)

// quickstartEnv is empty: the quickstart runs with its defaults.
var quickstartEnv []string

var powerCutGates = []string{"drain", "preinst", "postinst", "reboot", "undrain"}
