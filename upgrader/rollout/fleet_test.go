package rollout

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/replay"
)

// fleet simulates an upgrade in waves: the real tables and commands, on hosts that act in random
// order while their instances and members fail and recover.
type fleet struct {
	t       *testing.T
	random  *rand.Rand
	records *fsm.Rehearsal
	up      *model.Upgrade
	members map[string]model.Member
	limit   int

	stopped, sick, silent map[string]bool // stopped by a turn; instance unhealthy; member down
	armed                 map[string]int
	bad                   string // the host on which the new version fails, or ""

	commands, widest, givenBack int
	drains                      int // each begins with a survey of all hosts
}

func (f *fleet) apply(op fsm.Op, body any) {
	if err := f.records.Apply(fsm.New(op, body)); err != nil {
		f.t.Fatalf("%s %+v: %v", op, body, err)
	}
	var err error
	if f.up, err = f.records.View().Upgrade(); err != nil {
		f.t.Fatal(err)
	}
	f.commands++
}

// observed returns the result of a member's survey.
func (f *fleet) observed(me string) Observed {
	s := Observed{Me: me, Leading: me == "leader", Open: true, Members: f.members, Armed: f.armed[me], Answered: map[string]bool{}}
	for id := range f.members {
		if !f.silent[id] {
			s.Answered[id] = !f.stopped[id] && !f.sick[id]
		}
	}
	return s
}

func (f *fleet) down() (n int) {
	for id := range f.members {
		if f.stopped[id] || f.sick[id] || f.silent[id] {
			n++
		}
	}
	return n
}

// act lets a member take its next action, as the agent does.
func (f *fleet) act(me string) {
	s := f.observed(me)
	a := Next(f.up, s)
	if a.Do == Drain {
		f.drains++
	}
	end := func(to model.Step) {
		row := f.up.Member(me)
		f.apply(fsm.OpTurnStep, fsm.TurnStep{ID: f.up.ID, Member: me, Attempt: row.Attempt, From: row.Step, To: to})
	}
	switch {
	case a.Op != "":
		f.apply(a.Op, a.Body)
		f.widest = max(f.widest, len(f.up.Turns()))
	case a.Do == Arm:
		f.armed[me] = f.up.TurnOf(me).Attempt
	case a.Do == Drain && Objection(f.up, s) != "":
		f.givenBack++
		end(GivenBack(f.up, me))
	case a.Do == Drain:
		if f.stopped[me] = true; s.Answered[me] && f.down() > f.limit {
			f.t.Fatalf("%s stops its instance, and %d are down with a limit of %d", me, f.down(), f.limit)
		}
		end(model.StepLeaving)
	case a.Do == Swap && me == f.bad:
		delete(f.stopped, me)
		end(model.StepReverted)
	case a.Do == Swap:
		f.members[me].Services[0].Image = map[bool]string{true: "old", false: "new"}[f.up.Turn.Back]
		end(model.StepProbation)
	case a.Do == Watch:
		delete(f.stopped, me)
		end(map[bool]model.Step{true: model.StepReverted, false: model.StepDone}[f.up.Turn.Back])
	}
}

// disturb fails or repairs a random host. The number of unavailable hosts stays below the limit on average,
// but not at every moment.
func (f *fleet) disturb() {
	id := host(1 + f.random.IntN(len(f.members)))
	switch n := f.random.IntN(40); {
	case n == 0:
		f.sick[id] = true
	case n == 1:
		f.silent[id] = true
	case n < 4 || f.up.Turn == nil:
		for _, failed := range []map[string]bool{f.sick, f.silent} {
			for i := range len(f.members) { // in a fixed order, so that the seed determines the run
				if failed[host(i+1)] {
					delete(failed, host(i+1))
					break
				}
			}
		}
	}
}

// runFleet upgrades a number of hosts until the rollout has ended. If bad is not 0, the new version
// fails on that host, and the upgrade is rolled back.
func runFleet(t *testing.T, size int, maxUnavailable string, bad int, seed uint64) *fleet {
	records, err := replay.New(filepath.Join(t.TempDir(), "records.db"))
	if err != nil {
		t.Fatal(err)
	}
	u, s := webUpgrade(size, 0, maxUnavailable)
	f := &fleet{t: t, random: rand.New(rand.NewPCG(seed, 0)), members: s.Members, limit: Look(u, s).limit(), bad: host(bad),
		stopped: map[string]bool{}, sick: map[string]bool{}, silent: map[string]bool{}, armed: map[string]int{}}
	err = records.Rehearse(func(r *fsm.Rehearsal) error {
		f.records = r
		staged := *u
		staged.Phase, staged.Runs, staged.Members, staged.Pass = model.PhaseStaged, 0, nil, ""
		f.apply(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
		f.apply(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: u.ID, Archive: u.Archive}})
		f.apply(fsm.OpStageCommit, fsm.StageCommit{ID: u.ID, Upgrade: staged})
		f.apply(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: u.ID, Members: u.Members, Options: model.Options{Deadline: time.Hour, OnFailure: model.OnFailureRollback}})
		f.apply(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: u.ID, From: model.PhaseChecking, To: model.PhaseRolling})
		for round := 0; f.up.Phase == model.PhaseRolling || f.up.Phase == model.PhaseReverting; round++ {
			if round > 200*size {
				return fmt.Errorf("the upgrade does not end: %s, turns %v", f.up.Phase, f.up.Turns())
			}
			f.disturb()
			if turns := f.up.Turns(); len(turns) == 0 {
				f.act("leader")
			} else if id := turns[f.random.IntN(len(turns))].Member; !f.silent[id] {
				f.act(id)
			}
		}
		return nil
	})
	if err := errors.Join(err, records.Close()); err != nil {
		t.Fatal(err)
	}
	return f
}

// running counts the hosts that run an image.
func (f *fleet) running(image string) (n int) {
	for _, m := range f.members {
		if m.Services[0].Image == image {
			n++
		}
	}
	return n
}

func TestWaves_RandomFailures(t *testing.T) {
	const size = 24
	finished, rolledBack, givenBack := 0, 0, 0
	for seed := range uint64(30) {
		f := runFleet(t, size, []string{"2", "25%", "50%"}[seed%3], []int{0, 17}[seed%2], seed)
		switch {
		case f.widest > f.limit:
			t.Errorf("seed %d: a wave had %d turns, with a limit of %d", seed, f.widest, f.limit)
		case f.up.Phase == model.PhaseVerifying && f.running("new") == size:
			finished++
		case f.up.Back == model.BackDone && f.running("old") == size:
			rolledBack++
		case f.up.Back != model.BackFailed: // a host gave up three turns in a row
			t.Errorf("seed %d: it ends in %s (%s) with %d hosts upgraded", seed, f.up.Phase, f.up.Final, f.running("new"))
		}
		givenBack += f.givenBack
	}
	if t.Logf("%d finished, %d were rolled back, %d turns were given back", finished, rolledBack, givenBack); finished < 10 || rolledBack < 10 || givenBack == 0 {
		t.Error("the simulation misses a case")
	}
}
