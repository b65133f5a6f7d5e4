package wiring_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

// The service's state changes after n1 is granted its turn, but before n1 stops its instance.
func TestDrain_ReturnsTurnIfServiceStateChanges(t *testing.T) {
	sick := func(w *world) { w.host("n2").sick = true }
	leads := func(w *world) { w.leaders = []string{"n1"} }
	for name, c := range map[string]struct {
		at     string
		change func(*world)
		want   string
	}{
		"peer unhealthy":            {"[draining]", sick, "db is not healthy on n2: refused"},
		"peer dead":                 {"[draining]", func(w *world) { w.host("n2").crash(time.Hour) }, "n2 does not answer"},
		"peer silent":               {"[draining]", func(w *world) { w.host("n2").silent = true }, "n2 does not answer"},
		"two leaders":               {"[draining]", func(w *world) { w.leaders = []string{"n2", "n3"} }, "more than one leader (n2, n3)"},
		"elected":                   {"[draining]", leads, "it leads db by now, and goes last"},
		"needed":                    {"[draining]", func(w *world) { w.host("n1").fails["safe-to-stop"] = always }, "cannot spare this instance"},
		"peer unhealthy in a drain": {"drain", sick, "db is not healthy on n2: refused"},
		"elected in a drain":        {"drain", leads, "it leads db again"},
	} {
		run(t, name, 3, func(w *world) {
			w.host("n1").takes["drain"] = 2500 * time.Millisecond
			w.at("n1 "+c.at, func() { c.change(w) })
			w.at("n1 [waiting]", func() { w.expectRow("n1", model.StepWaiting, c.want) })
			w.begin()
			w.until(func() bool { return w.hostsOf("[waiting]")+w.hostsOf("stop") != "" })
			w.wait(1500 * time.Millisecond)
			expect(w, "n1 was stopped", w.host("n1").pid != "p" || w.host("n1").stopped, false)
			if c.at == "drain" {
				w.expectStory("n1", "drain [leaving] [waiting] undrain")
			} else {
				expect(w, "n1 was drained", slices.Contains(w.events("n1"), "drain"), false)
			}
		})
	}
}

func TestDrain_FailsAfterThreeUnsafeAttempts(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		var refuse func()
		refuse = func() {
			w.host("n1").fails["safe-to-stop"] = 1
			w.hooks["n1 [draining]"] = refuse
		}
		w.hooks["n1 [draining]"] = refuse
		w.roll()
		w.expectRow("n1", model.StepFailed, "cannot spare this instance")
		expect(w, "claims", w.hostsOf("[claimed]"), "n1 n1 n1")
		w.expectStops("")
	})
}

func TestDrain_WaitsUntilSafe(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.host("n1").fails["safe-to-stop"] = 2
		w.roll()
		w.expectStory("n1", "safe-to-stop safe-to-stop safe-to-stop [claimed] [draining] safe-to-stop drain [leaving] stop start:new [probation] undrain [done]")
	})
}

func TestDrain_UnhealthyHostUpgradedFirst(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.options.Ignore = []string{model.IgnoreUnhealthy}
		w.host("n3").fails = map[string]int{"healthy:old": always, "safe-to-stop": always, "drain": always, "hand-over": always}
		w.roll()
		w.expectStory("n3", "check [claimed] [draining] drain hand-over [leaving] stop start:new [probation] undrain [done]")
		w.expectStops("n3 n1 n2")
	})
}

func TestDrain_FailsIfVersionComesFromOtherInstance(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.host("n1").alterOn("old", func(p *host.Probe) { p.Version = versions["new"] })
		w.roll()
		w.expectRow("n1", model.StepFailed, "does not ask this host's instance")
		w.expectStops("")
	})
}

func TestHandOver_FailsUnlessLeaderMoves(t *testing.T) {
	for name, leaders := range map[string][]string{"same leader": {"n2"}, "no leader": nil, "two leaders": {"n1", "n2"}} {
		run(t, name, 2, func(w *world) {
			w.at("n2 hand-over", func() { w.leaders = leaders })
			w.roll()
			w.expectRow("n2", model.StepFailed, "hand-over: no other instance has become the only leader after 5s; db was not stopped")
			w.expectStory("n2", "drain hand-over undrain [failed]")
		})
	}
}

func TestHandOver_NamesSuccessors(t *testing.T) {
	for name, c := range map[string]struct {
		do   func(*world)
		want string
	}{
		"upgrade":     {(*world).roll, "[127.42.0.1 127.42.0.2]"},
		"maintenance": {func(w *world) { w.enter("n3", false); w.awaitEntered() }, "[127.42.0.1 127.42.0.2]"},
		"done first": {func(w *world) {
			w.runOnHosts(model.HostRun{Reboot: model.RebootAlways, Only: []string{"n2", "n3"}})
		}, "[127.42.0.2 127.42.0.1]"},
	} {
		run(t, name, 3, func(w *world) {
			c.do(w)
			expect(w, "successors", fmt.Sprint(w.host("n3").system.successors), c.want)
		})
	}
}

func TestHandOver_FailoverInDrain(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.at("n2 drain", func() { w.leaders = []string{"n1"} })
		w.roll()
		expect(w, "hand-overs", w.hostsOf("hand-over"), "")
		w.expectCompleted()
	})
}

func TestTurn_UnresponsivePeer(t *testing.T) {
	run(t, "blocks the next turn", 2, func(w *world) {
		w.at("n1 backup", func() { w.host("n2").silent = true })
		w.begin()
		w.wait(10 * time.Second)
		w.expectText("obstacle", w.upgrade().Wait.Why, "n2 does not answer")
		w.expectStops("")
		w.host("n2").silent = false
		w.finish()
		w.expectCompleted()
	})
	run(t, "does not fail a probation", 2, func(w *world) {
		w.at("n1 [probation]", func() { w.host("n2").silent = true })
		w.begin()
		w.until(func() bool { return w.hostsOf("[probation]") != "" && w.upgrade().Turn == nil })
		w.expectRow("n1", model.StepDone, "")
	})
}
