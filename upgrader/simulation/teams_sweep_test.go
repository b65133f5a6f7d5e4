//go:build !race || sweep

package simulation

import (
	"flag"
	"fmt"
	"testing"
	"time"
)

var (
	teamSeeds = flag.Int("teams", 2, "the number of seeds with five pipelines")
	firstTeam = flag.Int("first-team", 1, "the first of those seeds")
)

func TestTeams_Sweep(t *testing.T) {
	if testing.Short() {
		t.Skip("takes long")
	}
	for seed := *firstTeam; seed < *firstTeam+*teamSeeds; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			if err := inTeams(t, seed, teams.workAllDay); err != nil {
				t.Error(err)
			}
		})
	}
}

// workAllDay lets each pipeline make three releases, among faults, a patch with reboots and an upgrade of Theseus.
func (e teams) workAllDay() {
	for _, team := range e.pipelines {
		team.left = 3
	}
	patchAt, ownAt := e.rng.IntN(6), e.rng.IntN(6)
	for i := range 6 {
		end := time.Now().Add(time.Duration(1+e.rng.IntN(60)) * tick)
		e.deploy("some time", func() bool { return time.Now().After(end) })
		switch i {
		case patchAt:
			e.publish(kernel)
			e.startRun(patchAll, "")
		case ownAt:
			e.upgradeTheseus("soak 10s")
		default:
			e.breakSomething()
		}
	}
	e.deploy("the end of all runs", e.allRest)
	e.pass(lag)
	for _, team := range e.pipelines {
		all := e.instances(team.index)
		for _, in := range all {
			if !in.healthy() || in.drained || in.image != all[0].image {
				e.fail("%s ends with %s on %s: %+v", team.name, in.image, in.host.id, *in)
			}
		}
	}
}

// breakSomething kills a daemon, the leader or a host, or cuts a member off.
func (e teams) breakSomething() {
	e.unsettled = time.Now().Add(2 * time.Minute)
	switch m := e.target(); pick(e.rng, "crash", "election", "power-cut", "split") {
	case "crash":
		e.inject("crash")
	case "election":
		e.inject("election")
	case "power-cut":
		e.note("fault power-cut", m.id)
		e.powerOff(m, 10*time.Second)
	case "split":
		e.note("fault split", m.id)
		if m.cutOff = true; e.leader == m {
			e.leader = nil
		}
		end := time.Now().Add(8 * time.Second)
		e.deploy("the end of the split", func() bool { return time.Now().After(end) })
		m.cutOff = false
	}
}
