package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path/filepath"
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

// At a release's protocol level, this build writes the same bytes as that release.
func TestRelease_SameRecordsFromSameCommands(t *testing.T) {
	forEachRelease(t, func(t *testing.T, r released.Release) {
		theseusd, dir := filepath.Join(binaries(t, buildOf(r, "1.0.0")), "theseusd"), t.TempDir()
		for seed := range uint64(scenarioShuffles) {
			commands := must[*replay.Commands](t)(replay.Since(shuffledScenario{r.Level, seed}, 0, 0, 1<<30))
			file := func(name string) string { return filepath.Join(dir, fmt.Sprint(name, seed)) }
			check(t, commands.WriteFile(file("commands")))
			check(t, must[*replay.Copy](t)(replay.New(file("theirs"))).Close())
			ours := must[*replay.Copy](t)(replay.New(file("ours")))
			want := must[replay.Replayed](t)(ours.Replay(commands))
			check(t, ours.Close())

			out := must[string](t)(lab.Output(testContext(t), dir, []string{"HOME=" + dir}, theseusd, "self-check", "--records", file("theirs"), "--commands", file("commands"),
				"--", "--data-dir", dir, "--advertise", "127.0.0.1", "--listen", "127.0.0.1:1", "--raft-listen", "127.0.0.1:2"))
			var report binary.SelfCheckReport
			check(t, json.Unmarshal([]byte(out), &report))
			if report.Digest != want.Digest || report.Replayed != commands.Count() {
				t.Errorf("seed %d: %d commands give %s here; the release reports %s", seed, commands.Count(), want.Digest, out)
			}
		}
	})
}
