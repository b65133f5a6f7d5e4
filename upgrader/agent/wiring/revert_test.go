package wiring_test

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

// gateFor returns the event before the revert of an instance with such probes. Only one that serves has any.
func gateFor(alter func(*host.Probe)) string {
	var p host.Probe
	alter(&p)
	if p.Reason != "" {
		return ""
	}
	return "safe-to-stop "
}

func TestTurn_BadVersion(t *testing.T) {
	for name, c := range map[string]struct {
		alter  func(*host.Probe)
		waits  time.Duration
		reason string
	}{
		"unhealthy":     {func(p *host.Probe) { p.Reason = "refused" }, 5 * time.Second, "not healthy within 5s: refused; the log of n1 ends with \"oops\""},
		"no version":    {func(p *host.Probe) { p.Version, p.NoVersion = "", "exit 1" }, 5 * time.Second, "not healthy within 5s: exit 1"},
		"wrong version": {func(p *host.Probe) { p.Version = "0.9" }, 0, "it reports version 0.9, not 1.0.1"},
		"old process":   {func(p *host.Probe) { p.Stale = "pid 7 runs the old tree" }, 0, "pid 7 runs the old tree"},
		"given up":      {func(p *host.Probe) { p.Reason, p.Down = "unit failed", true }, 0, "unit failed"},
	} {
		run(t, name, 2, func(w *world) {
			w.host("n1").alterOn("new", c.alter)
			w.roll()
			w.expectStory("n1", "stop start:new "+gateFor(c.alter)+"stop start:old undrain [reverted]")
			w.expectRow("n1", model.StepReverted, c.reason)
			w.expectSpan("verdict", w.when("n1", "stop").Sub(w.when("n1", "start:new")), c.waits)
			w.expectSpan("probation of the old version", w.when("n1", "undrain").Sub(w.when("n1", "start:old")), w.options.Probation)
			w.expectStops("n1 n1")
			w.expectBlame(true)
		})
	}
}

// duringProbation alters a host's probe results for the image "new", starting one second into its probation.
func (m *member) duringProbation(alter func(*host.Probe)) {
	m.at(m.name+" [probation]", func() {
		from := time.Now().Add(time.Second)
		m.alterOn("new", func(p *host.Probe) {
			if time.Now().After(from) {
				alter(p)
			}
		})
	})
}

func TestProbation_Fails(t *testing.T) {
	for name, c := range map[string]struct {
		alter  func(*host.Probe)
		reason string
	}{
		"unhealthy": {func(p *host.Probe) { p.Reason = "refused" }, "became unhealthy during its probation: refused"},
		"restarted": {func(p *host.Probe) { p.Process = "another" }, "was restarted during its probation"},
		"died":      {func(p *host.Probe) { p.Process, p.Restarts = "another", 1 }, "it has died, and systemd has restarted it"},
		"companion": {func(p *host.Probe) { p.Companions.Failed = "exporter has failed" }, "exporter has failed"},
	} {
		run(t, name, 2, func(w *world) {
			w.host("n1").duringProbation(c.alter)
			w.roll()
			w.expectStory("n1", "[probation] "+gateFor(c.alter)+"stop start:old undrain [reverted]")
			w.expectRow("n1", model.StepReverted, c.reason)
			w.expectBlame(true)
		})
	}
}

func TestProbation_PeerUnhealthy(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.host("n1").duringProbation(func(*host.Probe) { w.host("n2").sick = true })
		w.roll()
		w.wait(time.Minute)
		w.expectRow("n1", model.StepFailed, "db is not healthy on n2: refused")
		w.expectStory("n1", "[probation] [failed] undrain")
		w.expectImages("new old")
		w.host("n1").alter = nil
		w.host("n2").sick = false
		w.wait(time.Minute)
		w.expectImages("old old")
		w.expectBlame(false)
	})
}

func TestRevert_ServingInstance(t *testing.T) {
	run(t, "asks safe-to-stop", 3, func(w *world) {
		n1 := w.host("n1")
		w.at("n1 start:new", func() { n1.fails["safe-to-stop"] = always })
		n1.duringProbation(func(p *host.Probe) { p.Process = "another" })
		w.begin()
		w.wait(20 * time.Second)
		w.expectText("result", w.upgrade().Final, "safe-to-stop failed")
		w.expectStops("n1")
		n1.fails["safe-to-stop"] = 0
		w.wait(time.Minute)
		w.expectImages("old old old")
	})
	run(t, "dies in safe-to-stop", 3, func(w *world) {
		n1 := w.host("n1")
		w.at("n1 start:new", func() {
			n1.fails["safe-to-stop"] = always
			w.at("n1 safe-to-stop", func() { n1.fails["healthy:new"] = always })
		})
		n1.duringProbation(func(p *host.Probe) { p.Process = "another" })
		w.roll()
		w.expectStory("n1", "[probation] safe-to-stop stop start:old undrain [reverted]")
	})
	run(t, "hands over", 3, func(w *world) {
		w.at("n1 start:new", func() { w.leaders = []string{"n1"} })
		w.host("n1").duringProbation(func(p *host.Probe) { p.Process = "another" })
		w.roll()
		w.expectStory("n1", "[probation] safe-to-stop hand-over stop start:old undrain [reverted]")
	})
}

func TestProbation_ToleratedUnhealthyPeers(t *testing.T) {
	run(t, "excluded", 2, func(w *world) {
		w.options.Exclude, w.options.Soak, w.host("n2").sick = []string{"n2"}, 2*time.Second, true
		w.begin()
		w.wait(7 * time.Second)
		w.expectRow("n1", model.StepDone, "")
		expect(w, "phase", w.upgrade().Phase, model.PhaseFinished)
	})
	run(t, "not once upgraded", 2, func(w *world) {
		w.options.Ignore = []string{model.IgnoreUnhealthy}
		w.host("n2").duringProbation(func(*host.Probe) { w.host("n1").sick = true })
		w.roll()
		w.expectRow("n2", model.StepFailed, "db is not healthy on n1")
	})
}

func TestProbation_StartsOverAfterHostShutdown(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		var back time.Time
		w.host("n1").duringProbation(func(p *host.Probe) {
			if back.IsZero() {
				back = time.Now().Add(2 * time.Second)
			}
			if time.Now().Before(back) {
				p.Reason, p.Starting = "shutting down", true
			}
		})
		w.roll()
		w.expectCompleted()
		w.expectSpan("second probation", w.when("n1", "undrain").Sub(back), w.options.Probation)
	})
}

func TestRevert_Fails(t *testing.T) {
	for call, c := range map[string]struct{ reason, story string }{
		"start:old":   {"start:old failed", "start:new stop start:old [failed]"},
		"healthy:old": {"not healthy within 5s: refused", "start:new stop start:old [failed]"},
	} {
		run(t, call, 2, func(w *world) {
			w.options.More = map[string]string{model.OptionHealthWait: "1s"}
			w.at("n1 stop", func() { w.host("n1").fails = map[string]int{"healthy:new": always, call: always} })
			w.roll()
			w.wait(2 * time.Second)
			w.expectRow("n1", model.StepFailed, "not healthy within 1s: refused; the revert to 1.0.0 failed too: "+c.reason)
			expect(w, "logs of both versions", len(w.upgrade().Result.Failures[0].Logs), 2)
			w.expectStory("n1", c.story)
			w.expectStops("n1 n1")
		})
	}
}

func TestProbation_InstanceDiesAtOnce(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.at("n1 [probation]", func() { w.host("n1").alterOn("new", func(p *host.Probe) { p.Restarts = 1 }) })
		w.roll()
		w.expectSpan("verdict", w.when("n1", "stop").Sub(w.when("n1", "[probation]")), 0)
		w.expectRow("n1", model.StepReverted, "during its probation: it has died")
	})
}
