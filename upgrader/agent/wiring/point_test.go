package wiring_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestPointOfNoReturn_RecordedPerRule(t *testing.T) {
	for rule, c := range map[model.RollbackRule]struct{ host, story string }{
		model.RollbackNever:       {"n1", "drain [point] [leaving]"},
		model.RollbackUntilLast:   {"n2", "drain hand-over [point] [leaving]"},
		model.RollbackUntilLeader: {"n2", "drain [point] hand-over [leaving]"},
	} {
		run(t, string(rule), 2, func(w *world) {
			w.build.Rollback = rule
			w.roll()
			expect(w, "points", w.hostsOf("[point]"), c.host)
			w.expectStory(c.host, c.story+" stop start:new [probation] undrain [done]")
			w.expectCompleted()
		})
	}
}

func TestPointOfNoReturn_BadVersion(t *testing.T) {
	for host, c := range map[string]struct {
		step   model.Step
		images string
	}{
		"n1": {model.StepReverted, "old old"},
		"n2": {model.StepFailed, "new new"},
	} {
		run(t, host, 2, func(w *world) {
			w.build.Rollback, w.options.OnFailure = model.RollbackUntilLast, model.OnFailureRollback
			w.host(host).fails["healthy:new"] = always
			w.roll()
			w.expectRow(host, c.step, "not healthy within 5s")
			w.expectImages(c.images)
		})
	}
}

func TestPointOfNoReturn_NotPassedAfterRollbackRequest(t *testing.T) {
	for _, rule := range []model.RollbackRule{model.RollbackUntilLast, model.RollbackUntilLeader} {
		run(t, string(rule), 2, func(w *world) {
			w.build.Rollback = rule
			w.without("hand-over")
			w.at("n2 before [point]", w.askRollback)
			w.roll()
			expect(w, "points", w.hostsOf("[point]"), "")
			expect(w, "rollback", w.upgrade().Back, model.BackDone)
			w.expectStops("n1 n1")
			w.expectStory("n2", "drain [waiting] undrain")
		})
	}
}

// The upgraded instance on n1 becomes the service's leader during n2's turn, and n1 cannot report that.
func TestPointOfNoReturn_UnreportedFailover(t *testing.T) {
	failover := func(w *world) func() {
		return func() { w.leaders, w.host("n1").unreported = []string{"n1"}, true }
	}
	run(t, "before a revert", 3, func(w *world) {
		w.build.Rollback = model.RollbackUntilLeader
		w.host("n2").fails["healthy:new"] = always
		w.at("n2 start:new", failover(w))
		w.roll()
		w.expectStory("n2", "stop start:new [point] [failed]")
		w.expectText("point", fmt.Sprint(w.upgrade().NoReturn), "it leads on n1")
	})
	run(t, "in a rollback", 3, func(w *world) {
		w.build.Rollback = model.RollbackUntilLeader
		w.at("n2 [done]", func() {
			w.askRollback()
			w.at("n2 [draining]", failover(w))
		})
		w.roll()
		w.expectRow("n2", model.StepFailed, "was not reverted")
		expect(w, "points", w.hostsOf("[point]"), "n2")
		w.expectStops("n1 n2")
	})
}

// Another member records the point of no return just before the member with the turn does.
func TestPointOfNoReturn_AlreadyPassed(t *testing.T) {
	for name, c := range map[string]struct {
		stop  bool
		stops string
	}{"goes on": {false, "n1"}, "stop requested": {true, ""}} {
		run(t, name, 1, func(w *world) {
			w.build.Rollback = model.RollbackNever
			w.at("n1 before [point]", func() {
				w.must(fsm.OpUpgradePoint, fsm.UpgradePoint{ID: "u", Reason: "failover"})
				if c.stop {
					w.must(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: "u"})
				}
			})
			w.begin()
			w.wait(time.Second)
			w.expectStops(c.stops)
			expect(w, "claims", w.hostsOf("[claimed]"), "n1")
		})
	}
}
