//go:build !thorough

package e2e

import "github.com/theseusd/theseus/e2e/released"

var levelsBetween []released.Release

const scenarioShuffles = 8
