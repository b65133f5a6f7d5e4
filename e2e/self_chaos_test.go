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

// chaosSeed draws a crash first. It is the same in
// each test run, so that no commit is judged by what was drawn; make chaos draws anew.
const chaosSeed = "99"

// The slice of `make chaos` that every test run makes. SEED draws another.
func TestWhateverHarmsAClusterAnUpgradeEndsAndNothingIsLost(t *testing.T) {
	t.Parallel()
	seed := cmp.Or(os.Getenv("SEED"), chaosSeed)
	program := filepath.Join(t.TempDir(), "chaos")
	must[string](t)(lab.Output(t.Context(), builder.Root(), os.Environ(), "go", "build", "-o", program, "./e2e/chaos"))
	cmd := exec.CommandContext(t.Context(), program, "-seed", seed, "-runs", fmt.Sprint(chaosRuns))
	cmd.Dir = builder.Root()
	var told bytes.Buffer
	cmd.Stdout, cmd.Stderr = &told, &told
	err := cmd.Run()
	t.Logf("%s", told.String())
	if err != nil || !strings.Contains(told.String(), "every run ended as promised") {
		t.Fatalf("chaos with SEED=%s: %v", seed, err)
	}
}
