//go:build !race || sweep

package simulation

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

var estateSeeds = flag.Int("estates", 6, "the number of seeds with several runs at once")

func TestEstate_Sweep(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long")
	}
	for seed := 1; seed <= *estateSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if err := inEstate(t, seed, drawLayout(seed), (*estate).improvise); err != nil {
				t.Error(err)
			}
		})
	}
}

// The manifest allows two hosts of a cluster to be out, and the service can spare only one.
func TestEstate_WrongBudgetIsCaught(t *testing.T) {
	err := inEstate(t, 1, layout{[]int{0, 1, 2, 0, 0, 0}, 2}, func(e *estate) {
		e.budget = 1
		e.finish(e.startRun(rebootAll, "parallel 6"))
	})
	if err == nil || !strings.Contains(err.Error(), "over its budget") {
		t.Errorf("got %v", err)
	}
}

func drawLayout(seed int) layout {
	rng := rand.New(rand.NewPCG(uint64(seed), 1))
	l := layout{budget: pick(rng, 1, 1, 2)}
	l.clusters = pick(rng, []int{0, 0, 0, 1, 1, 1}, []int{0, 0, 1, 1, 1, 2, 2}, []int{0, 0, 1, 1, 1, -1, -1})
	rng.Shuffle(len(l.clusters), func(i, j int) { l.clusters[i], l.clusters[j] = l.clusters[j], l.clusters[i] })
	return l
}

// improvise mixes requests and faults. Then it ends what only an operator can end, and everything else must end too.
func (e *estate) improvise() {
	for i := range 10 {
		if i < 2 || oneIn(e.rng, 2) {
			e.beginSomething()
		} else {
			e.disturb()
		}
		e.pass(time.Duration(e.rng.IntN(24)) * tick)
	}
	moved, lines := time.Now(), len(e.trace)
	e.until("the end of all runs", func() bool {
		if len(e.trace) > lines || !e.allUp() {
			moved, lines = time.Now(), len(e.trace)
		}
		if time.Since(moved) > stallLimit {
			e.checkRunsExplained()
			e.tidyUp()
		}
		return e.allUp() && len(ownersIn(e.state)) == 0 && !slices.ContainsFunc(e.Runs, func(up *model.Upgrade) bool { return !up.Completed })
	})
	e.until("all instances to serve", func() bool {
		return !slices.ContainsFunc(e.instances(0), func(in *instance) bool { return in.stopped || in.drained || in.prepared })
	})
}

func (e *estate) beginSomething() {
	on := pick(e.rng, "", "on env=staging", "on env=production", "on n1,n4", "on n2,n3,n5")
	more := pick(e.rng, "", " parallel 2", " parallel 4", " parallel 4 apart rack", " parallel 3 holdAfter 2")
	switch e.rng.IntN(10) {
	case 0, 1, 2:
		e.publish(pick(e.rng, harmless, dbLib, kernel, messaging))
		e.startRun(patchAll, on+more)
	case 3:
		e.publish(pick(e.rng, dbLib, kernel))
		e.startRun(patchAll, "first env=staging bake 15s"+more)
	case 4:
		e.startRun(rebootAll, on+more)
	case 5, 6:
		e.restart(on)
	case 7:
		e.number++
		if e.stage(serviceUpgrade) {
			e.ask("upgrade "+on, func(p *process) error { return controls(p).Start(p.ctx, body("soak 5s "+on), admin) })
		}
	default:
		e.maintain(pick(e.rng, e.members...).id, !oneIn(e.rng, 4))
	}
}

func (e *estate) disturb() {
	m := e.target()
	switch event := pick(e.rng, "crash", "outage", "sickness", "election", "power-cut", "lock", "pause", "stop", "restart-members"); event {
	case "power-cut":
		e.note("fault", event, m.id)
		e.powerOff(m, 10*time.Second)
	case "lock":
		e.note("fault", event, m.id)
		m.locked = time.Now().Add(20 * time.Second)
	case "restart-members":
		e.restartMembers()
	case "pause", "stop":
		if e.Default() != nil {
			e.steer(event, pick(e.rng, e.Runs...).ID)
		}
	default:
		e.inject(event)
	}
}

func (e *estate) tidyUp() {
	for _, m := range e.Maintenances {
		e.exit(m.Member)
	}
	for _, up := range e.Runs {
		switch {
		case up.Paused != nil:
			e.steer("resume", up.ID)
		case up.Phase == model.PhaseFailed, up.Phase == model.PhaseStaged:
			e.steer(pick(e.rng, "start", "stop"), up.ID)
		}
	}
}
