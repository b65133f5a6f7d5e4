//go:build !race || sweep

package simulation

import (
	"flag"
	"testing"
)

var seeds = flag.Int("seeds", 40, "the number of seeds of each kind; those without a digest only check the invariants")

func TestSimulation_Sweep(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long")
	}
	for _, k := range kinds {
		for seed := 1; seed <= *seeds; seed++ {
			checkSeed(t, k, seed)
		}
	}
}
