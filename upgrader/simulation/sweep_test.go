//go:build !race || sweep

package simulation

import (
	"flag"
	"testing"
)

var seeds = flag.Int("seeds", 40, "the number of seeds of each kind, and a fifth of it for hosts; those without a digest only check the invariants")

func TestSimulation_Sweep(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long")
	}
	for _, k := range allKinds {
		last := *seeds
		if k.ofHosts() || k == hostUndo { // their runs take more time
			last /= 5
		}
		for seed := 1; seed <= last; seed++ {
			checkSeed(t, k, seed)
		}
	}
}
