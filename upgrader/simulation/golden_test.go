package simulation

import (
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// wholeTraces lists the seeds whose full traces are kept in addition to their digests. Only these run under the
// race detector.
var wholeTraces = map[kind][]int{daemonUpgrade: {13, 36}, serviceUpgrade: {1, 2, 29, 34}, serviceRestart: {5, 24}, memberRestart: {5, 7, 10},
	hostPatch: {1}, hostReboot: {3}, hostMaintenance: {1}, hostUndo: {1}}

func TestSimulation_Golden(t *testing.T) {
	for _, k := range allKinds {
		for _, seed := range wholeTraces[k] {
			checkSeed(t, k, seed)
		}
	}
}

// checkSeed compares the digest of a seed's trace with its line in the golden file for that kind of run. -v
// prints the trace.
func checkSeed(t *testing.T, k kind, seed int) {
	t.Run(fmt.Sprint(k, "/", seed), func(t *testing.T) {
		lines := simulate(t, k, seed)
		trace := strings.Join(lines, "\n") + "\n"
		if t.Failed() {
			t.Fatal("\n" + trace)
		}
		fmt.Fprint(t.Output(), trace)
		if slices.Contains(wholeTraces[k], seed) {
			golden(t, fmt.Sprint(k, "-", seed, ".trace"), func(string) string { return trace })
		}
		golden(t, string(k)+".digests", func(old string) string {
			all := slices.Collect(strings.Lines(old))
			if len(all) < seed && !*update {
				return old
			}
			for len(all) < seed {
				all = append(all, "\n")
			}
			all[seed-1] = fmt.Sprintf("%d %.6x %s\n", seed, sha256.Sum256([]byte(trace)), summary(lines))
			return strings.Join(all, "")
		})
	})
}

// summary returns the kind and the outcome of each run.
func summary(trace []string) string {
	var words []string
	for _, line := range trace {
		if f := strings.Fields(line); f[0] == "run" || f[0] == "end" {
			words = append(words, f[1])
		}
	}
	return strings.Join(words, " ")
}

// golden fails if edit would change a file in testdata. With -update, it writes the change instead.
func golden(t *testing.T, name string, edit func(old string) string) {
	path := filepath.Join("testdata", name)
	old, err := os.ReadFile(path)
	if err != nil && !*update {
		t.Fatal(err)
	}
	if now := edit(string(old)); *update {
		if err := os.WriteFile(path, []byte(now), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if diff := cmp.Diff(strings.Split(string(old), "\n"), strings.Split(now, "\n")); diff != "" {
		t.Errorf("the decisions differ from %s (-recorded +now); if that is intended, run with -update:\n%s", path, diff)
	}
}
