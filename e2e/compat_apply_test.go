package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/replay"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// shuffledScenario is the scenario of a level with some commands left out and others repeated
// later, so that it also takes the paths on which a command is refused. Seed 0 changes nothing.
type shuffledScenario struct {
	level int
	seed  uint64
}

func (s shuffledScenario) Commands(_, _ uint64, each func(index uint64, data []byte) error) error {
	scenario := replay.Scenario(model.Cluster{Version: "1.0.0", Level: s.level})
	random, index := rand.New(rand.NewPCG(s.seed, 0)), uint64(0)
	for i := range scenario.Count() {
		picks := []int{i}
		switch chance := random.IntN(40); {
		case s.seed == 0 || i < 2: // the first two commands set the protocol level
		case chance == 0:
			picks = nil
		case chance < 10:
			picks = append(picks, max(2, i-random.IntN(30)))
		}
		for _, pick := range picks {
			var c fsm.Command
			if err := json.Unmarshal(scenario.Data(pick), &c); err != nil {
				return err
			}
			index++
			c.ID, c.At = fmt.Sprint(index), fmt.Sprintf("2026-01-01T00:%02d:%02dZ", index/60, index%60)
			if err := each(index, c.Encode()); err != nil {
				return err
			}
		}
	}
	return nil
}

// shuffles is the number of seeds whose digests are saved for each release.
const shuffles = 100

func shuffledCommands(t *testing.T, r released.Release, seed int) *replay.Commands {
	return must[*replay.Commands](t)(replay.Since(shuffledScenario{r.Level, uint64(seed)}, 0, 0, 1<<30))
}

// At a release's protocol level, this build writes the same bytes as that release.
func TestRelease_SameRecordsFromSameCommands(t *testing.T) {
	t.Parallel()
	for _, r := range released.All {
		t.Run(r.Name(), func(t *testing.T) {
			file := fixture(r, "shuffled.digests")
			if *updateFixtures {
				check(t, os.WriteFile(file, []byte(digestsOfRelease(t, r)), 0o644))
			}
			for seed, want := range strings.Fields(string(must[[]byte](t)(os.ReadFile(file))))[:testedShuffles] {
				ours := must[*replay.Copy](t)(replay.New(filepath.Join(t.TempDir(), "records")))
				got := must[replay.Replayed](t)(ours.Replay(shuffledCommands(t, r, seed)))
				check(t, ours.Close())
				if got.Digest != want {
					t.Errorf("seed %d gives %s here, and %s in the release", seed, got.Digest, want)
				}
			}
		})
	}
}

// digestsOfRelease returns a line for each seed, with the digest that the release's own daemon computes.
func digestsOfRelease(t *testing.T, r released.Release) (lines string) {
	theseusd := filepath.Join(binaries(t, buildOf(r, r.Version)), "theseusd")
	for seed := range shuffles {
		dir, commands := t.TempDir(), shuffledCommands(t, r, seed)
		check(t, commands.WriteFile(filepath.Join(dir, "commands")))
		check(t, must[*replay.Copy](t)(replay.New(filepath.Join(dir, "records"))).Close())
		out := must[string](t)(lab.Output(testContext(t), dir, []string{"HOME=" + dir}, theseusd, "self-check", "--records", "records", "--commands", "commands",
			"--", "--data-dir", dir, "--advertise", "127.0.0.1", "--listen", "127.0.0.1:0", "--raft-listen", "127.0.0.1:0"))
		var report binary.SelfCheckReport
		check(t, json.Unmarshal([]byte(out), &report))
		if report.Replayed != commands.Count() {
			t.Fatalf("seed %d: of %d commands, the release reports %s", seed, commands.Count(), out)
		}
		lines += report.Digest + "\n"
	}
	return lines
}
