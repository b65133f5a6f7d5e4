//go:build thorough

package e2e

import (
	"slices"

	"github.com/theseusd/theseus/e2e/released"
)

var testedReleases = slices.Concat(released.All, levelsBetween)

// levelsBetween are commits of the protocol levels that a cluster may have passed through
// between two releases.
var levelsBetween = []released.Release{
	{Commit: "ddea2a664ae935c1c3a8eba6c7d6f0640944079a", Level: 4},
}

const scenarioShuffles = 100
