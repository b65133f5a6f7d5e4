//go:build thorough

package e2e

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// chaosSeed is a seed whose first fault is a crash. It is fixed so that results do not vary between test
// runs; `make chaos` uses a random seed.
const chaosSeed = "269"

// chaosRuns gives one run of each kind.
const chaosRuns = 30

// Runs a sample of `make chaos`; SEED selects a different sample. It skips the host kinds, because hosts take long
// to boot and have their own tests.
func TestChaos_Sample(t *testing.T) {
	t.Parallel()
	seed := cmp.Or(os.Getenv("SEED"), chaosSeed)
	program := filepath.Join(t.TempDir(), "chaos")
	must[string](t)(lab.Output(t.Context(), builder.Root(), os.Environ(), "go", "build", "-ldflags=-s -w", "-o", program, "./e2e/chaos"))
	cmd := exec.CommandContext(t.Context(), program, "-seed", seed, "-runs", fmt.Sprint(chaosRuns), "-skip", "host")
	cmd.Dir = builder.Root()
	var printed bytes.Buffer
	cmd.Stdout, cmd.Stderr = &printed, &printed
	err := cmd.Run()
	t.Logf("%s", printed.String())
	if err != nil || !strings.Contains(printed.String(), "no run violated an invariant") {
		t.Fatalf("chaos with SEED=%s: %v", seed, err)
	}
}
