package wiring_test

import (
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// rollBack upgrades all hosts, calls change, and rolls the upgrade back. Only the rollback's events are kept.
func (w *world) rollBack(change func()) {
	w.t.Helper()
	w.options.Hold = true
	w.begin()
	w.until(func() bool { return w.upgrade().Phase == model.PhaseFinished })
	w.story = nil
	change()
	w.askRollback()
	w.finish()
}

func TestRollback_Succeeds(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.rollBack(func() {})
		const before, after = "safe-to-stop [claimed] [draining] safe-to-stop drain ", "[leaving] stop start:old [probation] undrain [reverted]"
		w.expectStory("n3", before+after)
		w.expectStory("n1", before+"hand-over "+after)
		w.expectStops("n3 n2 n1")
		expect(w, "rollback", w.upgrade().Back, model.BackDone)
		w.expectBlame(false)
	})
}

func TestRollback_OnFailure(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.options.OnFailure = model.OnFailureRollback
		w.host("n2").fails["start:new"] = always
		w.roll()
		w.expectStops("n1 n2 n2 n1")
		w.expectImages("old old old")
		expect(w, "rollback", w.upgrade().Back, model.BackDone)
	})
}

func TestRollback_Fails(t *testing.T) {
	for name, c := range map[string]struct {
		change        func(*member)
		reason, stops string
	}{
		"tree is gone":              {func(m *member) { m.installed = []string{"new"} }, "the tree of 1.0.0 is no longer on its host", ""},
		"drift":                     {func(m *member) { m.drift = []string{"a was added"} }, "was not reverted, because it is healthy and has drift", ""},
		"stop fails":                {func(m *member) { m.fails["stop"] = always }, "could not be reverted: stop failed", ""},
		"stop fails, all unhealthy": {func(m *member) { m.fails["stop"], m.sick, m.host("n1").sick = always, true, true }, "could not be reverted: stop failed", ""},
		"unhealthy":                 {func(m *member) { m.fails["healthy:old"] = always }, "could not be reverted: not healthy within 5s", "n2"},
	} {
		run(t, name, 2, func(w *world) {
			w.rollBack(func() { c.change(w.host("n2")) })
			w.expectRow("n2", model.StepFailed, c.reason)
			w.expectStops(c.stops)
			expect(w, "rollback", w.upgrade().Back, model.BackFailed)
			w.expectBlame(false)
		})
	}
}

// The service is healthy only once both hosts are reverted.
func TestRollback_LostQuorum(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.rollBack(func() {
			w.leaders = nil
			for _, m := range w.members {
				m.alter = func(p *host.Probe) {
					if w.host("n1").image == "new" || w.host("n2").image == "new" {
						p.Reason = "no quorum"
					}
				}
			}
		})
		w.expectRow("n2", model.StepReverted, rollout.RevertedUnhealthy)
		expect(w, "left unhealthy", w.upgrade().Member("n2").LeftUnhealthy, true)
		w.expectRow("n1", model.StepReverted, "")
		expect(w, "rollback", w.upgrade().Back, model.BackDone)
	})
}

// An instance that has crashed and restarted may be part of the service's quorum, so it is asked whether it
// is safe to stop.
func TestRollback_SafeToStopAfterInstanceCrash(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.rollBack(func() { w.host("n1").alterOn("new", func(p *host.Probe) { p.Restarts = 1 }) })
		w.expectStory("n1", "safe-to-stop [claimed] [draining] safe-to-stop drain [leaving] stop start:old [probation] undrain [reverted]")
	})
}

func TestRollback_PeerUnhealthy(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.rollBack(func() { w.at("n2 stop", func() { w.host("n1").fails["healthy:new"], w.leaders = always, nil }) })
		w.expectRow("n2", model.StepReverted, "")
		w.expectStops("n2 n1")
	})
}

func TestRollback_InstanceCrashKeepsOrder(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.rollBack(func() {
			w.leaders = nil
			w.host("n1").alterOn("new", func(p *host.Probe) { p.Restarts = 1 })
		})
		w.expectStops("n2 n1")
	})
}

func TestRollback_UnhealthyWithReplacedLink(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.rollBack(func() { w.host("n1").drift, w.host("n1").fails["healthy:new"] = []string{"a was replaced"}, always })
		w.expectRow("n1", model.StepReverted, "")
	})
}

// The first rollback restores the link of n2, but leaves its instance unhealthy.
func TestRollback_RetryRestartsFaultyInstance(t *testing.T) {
	for name, alter := range map[string]func(*host.Probe){
		"down":        func(p *host.Probe) { p.Reason = "refused" },
		"other files": func(p *host.Probe) { p.Stale = "it runs another tree" },
	} {
		run(t, name, 2, func(w *world) {
			n2 := w.host("n2")
			w.rollBack(func() { n2.alterOn("old", alter) })
			w.expectRow("n2", model.StepFailed, "could not be reverted")
			w.story = nil
			w.at("n2 stop", func() { n2.alter = nil })
			w.askRollback()
			w.finish()
			w.expectStops("n2 n1")
			expect(w, "rollback", w.upgrade().Back, model.BackDone)
		})
	}
}
