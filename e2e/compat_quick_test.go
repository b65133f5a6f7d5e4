//go:build !thorough

package e2e

import "github.com/theseusd/theseus/e2e/released"

var testedReleases = released.OldestAndNewest()

const scenarioShuffles = 8
