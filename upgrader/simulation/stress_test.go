//go:build !race || sweep

package simulation

import (
	"fmt"
	"hash/crc32"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/rollout"
)

var (
	memberFaults = []string{"crash", "crash", "crash", "outage", "old disk", "election", "election", "election"}
	requests     = []string{"stop", "bare stop", "start", "pause", "pause", "resume", "resume", "rollback", "rollback"}
)

func migration(name string, phase model.MigrationPhase, undo bool) model.Migration {
	return model.Migration{Name: name, Phase: phase, Undo: undo, Stall: 20 * time.Second, Images: map[string]string{platform: "migration"}}
}

// drawStress draws a sound upgrade of a small cluster.
func drawStress(rng *rand.Rand) scenario {
	s := scenario{voters: 1 + rng.IntN(7), observers: rng.IntN(3), firstLoop: rng.IntN(9),
		stress: &stress{dice: rand.New(rand.NewPCG(rng.Uint64(), 0)), moved: map[string]bool{}}}
	size := s.voters + s.observers
	r := run{kind: daemonUpgrade, victim: size - 1, options: control.StartBody{Deadline: new("25s"), Probation: new("1s"), Force: true,
		OnFailure: pick(rng, "", model.OnFailureRollback), Hold: oneIn(rng, 4)}}
	if oneIn(rng, 2) {
		for _, phase := range model.MigrationPhases() {
			for n := range rng.IntN(3) {
				r.migrations = append(r.migrations, migration(fmt.Sprint(phase, n), phase, phase == model.Migrate && oneIn(rng, 3)))
			}
		}
		s.stress.failures, s.stress.hangs = rng.IntN(8), pick(rng, 0, 0, 0, 1, 2)
	}
	if slices.ContainsFunc(r.migrations, func(m model.Migration) bool { return m.Phase == model.Migrate }) {
		r.options.Mode = pick(rng, "", model.ModeBackground)
	}
	if !r.options.Hold && r.options.Mode == "" {
		r.options.Soak = new(pick(rng, "0s", "0s", "8s"))
	}
	if size > 2 && oneIn(rng, 4) {
		r.options.HoldAfter = 1 + rng.IntN(size-2)
	}
	if oneIn(rng, 6) {
		r.options.Ignore = []string{model.IgnoreQuorum}
	}
	if (s.voters > 2 || s.observers > 0) && oneIn(rng, 2) {
		r.absence = pick(rng, time.Second, 15*time.Second, 45*time.Second)
	}
	s.runs = []run{r}
	return s
}

// unattended removes all that would need the operator.
func unattended(_ *rand.Rand, s *scenario) {
	o := &s.runs[0].options
	o.Hold, o.HoldAfter, o.Mode, o.Soak = false, 0, "", new("0s")
	s.stress.failures, s.stress.hangs = 0, 0
	s.runs[0].absence = min(s.runs[0].absence, 15*time.Second)
}

func asDrawn(*rand.Rand, *scenario) {}

// underStress plays script and then concludes the upgrade, for n seeds. edit changes the drawn scenario.
func underStress(t *testing.T, n int, edit func(*rand.Rand, *scenario), script func(*operator)) {
	if testing.Short() {
		t.Skip("takes long")
	}
	for seed := range n {
		rng := rand.New(rand.NewPCG(uint64(seed), uint64(crc32.ChecksumIEEE([]byte(t.Name())))))
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := drawStress(rng)
			edit(rng, &s)
			o := &operator{world: newWorld(t, s, rng), number: 1}
			err := o.run(t, func() {
				o.current = s.runs[0]
				o.noteRun(o.current)
				if o.begin(); o.Default().Runs == 0 {
					o.fail("the start was refused: %s", o.options())
				}
				script(o)
				o.conclude()
			})
			if err != nil {
				t.Errorf("%v\n%s", err, strings.Join(o.trace[max(0, len(o.trace)-80):], "\n"))
			}
		})
	}
}

func (o *operator) expectCompletion() {
	if o.settle(never); o.Default() == nil || !o.upgradeOver() {
		o.fail("the upgrade needs the operator")
	}
}

func TestStress_GoodBuildSurvivesKills(t *testing.T) {
	underStress(t, *seeds, unattended, func(o *operator) {
		for range rollout.Attempts - 1 {
			o.harass(o.rng.IntN(60), 0)
			o.cause("crash")
		}
		o.expectCompletion()
	})
}

func TestStress_AlwaysEnds(t *testing.T) {
	underStress(t, 2**seeds, func(rng *rand.Rand, s *scenario) {
		s.runs[0].flaw = pick(rng, sound, sound, failsStart)
		s.stress.mishap = pick(rng, "", "", previousLost, previousCrashes, dataLeft, canaryDoubts,
			mishap(failsCheck), mishap(unhealthy), mishap(failsLate))
	}, func(o *operator) {
		o.harass(o.rng.IntN(300), o.rng.IntN(16), slices.Concat(memberFaults, memberFaults, requests)...)
	})
}

func TestStress_OperatorRequests(t *testing.T) {
	underStress(t, *seeds, asDrawn, func(o *operator) { o.harass(300, 3+o.rng.IntN(12), requests...) })
}

func TestStress_FailedRollback(t *testing.T) {
	underStress(t, *seeds, func(rng *rand.Rand, s *scenario) {
		s.stress.mishap = pick(rng, previousLost, previousCrashes)
	}, func(o *operator) {
		o.harass(20+o.rng.IntN(80), o.rng.IntN(4), memberFaults...)
		o.cause("rollback")
	})
}

// S8: members of either version are elected at any moment, in both directions.
func TestStress_MinLeaderVersionDuringElections(t *testing.T) {
	underStress(t, *seeds, func(rng *rand.Rand, s *scenario) { s.voters = max(s.voters, 4) }, func(o *operator) {
		o.harass(40+o.rng.IntN(100), 20, "election")
		o.cause(pick(o.rng, "rollback", "crash"))
		o.harass(200, 20, "election")
	})
}

func withTwoMigrations(rng *rand.Rand, s *scenario) {
	unattended(rng, s)
	s.runs[0].absence = 0
	s.runs[0].migrations = []model.Migration{migration("first", model.Migrate, true), migration("second", model.Migrate, oneIn(rng, 2))}
}

// A member's disk is restored before, during or between two migrations.
func TestStress_OldBinaryWhileMigrating(t *testing.T) {
	underStress(t, *seeds, func(rng *rand.Rand, s *scenario) {
		withTwoMigrations(rng, s)
		s.voters = 3
		s.runs[0].victim = 0
	}, func(o *operator) {
		o.settle(func() bool { return o.Default().Phase == model.PhaseMigrating })
		o.harass(o.rng.IntN(30), 0)
		o.cause("old disk")
		o.expectCompletion()
	})
}

func TestStress_RollbackWithUndo(t *testing.T) {
	underStress(t, *seeds, func(rng *rand.Rand, s *scenario) {
		withTwoMigrations(rng, s)
		s.runs[0].options.Soak = new("1m")
	}, func(o *operator) {
		o.settle(func() bool { return len(o.Default().Moved) > 0 })
		o.stress.failures = o.rng.IntN(12)
		o.harass(o.rng.IntN(30), 1, "crash", "election")
		if len(o.Default().Moved) == 0 {
			o.fail("there is no migration to undo")
		}
		o.cause("rollback")
		o.harass(o.rng.IntN(100), o.rng.IntN(4), memberFaults...)
	})
}

func resize(rng *rand.Rand, s *scenario, size int) {
	s.voters = 1 + rng.IntN(min(size-1, 99))
	s.observers = size - s.voters
	s.runs[0].victim = size - 1
	s.runs[0].options.Deadline = new("10m")
}

func TestStress_LargeCluster(t *testing.T) {
	underStress(t, 1, func(rng *rand.Rand, s *scenario) {
		unattended(rng, s)
		resize(rng, s, largeCluster)
	}, func(o *operator) {
		o.harass(5*largeCluster, 0)
		o.harass(5*largeCluster, 2, "crash", "election")
		o.expectCompletion()
	})
}

func TestStress_RolloutAtManySizes(t *testing.T) {
	underStress(t, *seeds/2, func(rng *rand.Rand, s *scenario) { resize(rng, s, 10+rng.IntN(8<<rng.IntN(5))) }, func(o *operator) {
		o.harass(o.rng.IntN(10*len(o.members)), 0)
		o.harass(200, o.rng.IntN(16), slices.Concat(memberFaults, memberFaults, requests)...)
	})
}

func TestStress_RollbackAtManySizes(t *testing.T) {
	for _, size := range manySizes() {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			underStress(t, 1, func(rng *rand.Rand, s *scenario) {
				unattended(rng, s)
				resize(rng, s, size)
				s.runs[0].migrations = nil
				s.runs[0].options.HoldAfter = 1 + rng.IntN(size-2)
			}, func(o *operator) {
				if o.settle(never); o.Default().Paused == nil {
					o.fail("hold-after did not pause the upgrade")
				}
				o.cause("rollback")
				o.harass(o.rng.IntN(10*size), o.rng.IntN(8), memberFaults...)
			})
		})
	}
}
