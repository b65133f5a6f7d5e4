package wiring_test

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// failOwnTest gives each host an own test. On one it fails while a condition holds.
func (w *world) failOwnTest(name string, while func() bool) {
	for _, m := range w.members {
		m.system.ownTestFails = never
	}
	w.options.Deadline = 10 * time.Minute
	w.host(name).system.ownTestFails = while
}

func TestOwnTest_InServiceTurn(t *testing.T) {
	run(t, "lost", 3, func(w *world) {
		undrained := false
		w.at("n1 undrain", func() { undrained = w.host("n1").image == "new" })
		w.failOwnTest("n1", func() bool { return w.host("n1").image == "new" })
		w.roll()
		w.expectRow("n1", model.StepReverted, "the host's own test passed before the turn, but now psql has failed")
		w.expectImages("old old old")
		w.expectBlame(true)
		expect(w, "the bad build was undrained", undrained, false)
	})
	run(t, "turned away by the drain", 3, func(w *world) {
		w.failOwnTest("n1", w.between("n1", "drain", "undrain"))
		w.roll()
		w.expectCompleted()
	})
	run(t, "hidden by the drain", 3, func(w *world) {
		drained := w.between("n1", "drain", "undrain")
		w.failOwnTest("n1", func() bool { return drained() || w.host("n1").image == "new" })
		w.roll()
		w.expectRow("n1", model.StepReverted, "psql has failed")
	})
	run(t, "failed before", 3, func(w *world) {
		w.failOwnTest("n1", forever)
		w.roll()
		w.expectCompleted()
		w.expectText("transcript", strings.Join(w.upgrade().Transcript, "\n"), "n1: warning: its own test does not count")
	})
}

func TestOwnTest_AtEndOfSoak(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		broken := false
		w.failOwnTest("n2", func() bool { return broken && w.host("n2").image == "new" })
		w.soak(time.Minute)
		broken = true
		w.until(func() bool { return w.upgrade().Phase != model.PhaseFinished || w.upgrade().Completed })
		expect(w, "completed", w.upgrade().Completed, false)
		w.expectText("transcript", strings.Join(w.upgrade().Transcript, "\n"), "psql has failed")
	})
}

func TestOwnTest_AfterHandOver(t *testing.T) {
	run(t, "fails on the new leader", 3, func(w *world) {
		w.leaders = []string{"n2"}
		w.failOwnTest("n1", func() bool { return w.leaders[0] == "n1" })
		w.enter("n2", false)
		w.wait(5 * time.Minute)
		w.expectMaintenance(model.MaintenanceEntering, "on n1, psql has failed; n2 keeps the leadership")
	})
	run(t, "failed before", 3, func(w *world) {
		w.leaders = []string{"n2"}
		w.failOwnTest("n1", forever)
		w.enter("n2", false)
		w.wait(5 * time.Minute)
		w.expectMaintenance(model.MaintenanceEntered, "")
		expect(w, "successors", len(w.host("n2").system.successors), 1)
	})
}

func TestOwnTest_AfterMoveOfAddress(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := w.host("n2")
		w.build.Commands = append(w.build.Commands, "rank")
		w.makeBalancer()
		n2.rank = 1
		w.at("n2 drain@old", func() { n2.rank = 0 })
		w.at("n2 undrain@old", func() { n2.rank = 1 })
		w.failOwnTest("n1", func() bool { return n2.rank == 0 })
		w.enter("n2", false)
		w.wait(5 * time.Minute)
		w.expectMaintenance(model.MaintenanceEntering, "on n1, psql has failed; n2 keeps the virtual address")
	})
}

func TestOwnTest_OrdersUndo(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		broken := false
		w.failOwnTest("n1", func() bool { return broken })
		w.runOnHosts(patchHosts)
		w.leaders = []string{"n1"}
		broken = true
		p, undo := w.proposing(model.HostRun{Patch: true, Undo: true, UndoOf: "u"})
		plan := w.host("n1").current.agent.Patching.PlanHosts(w.t.Context(), p, undo)
		expect(w, "first host", plan.Hosts[0].Name, "n1")
	})
}

func TestOwnTest_BetweenRuns(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		tries := 0
		broken := false
		w.failOwnTest("n2", func() bool {
			tries++
			return broken
		})
		listed := func() string {
			all, err := w.host("n1").current.agent.Services.List(w.t.Context())
			if err != nil {
				w.t.Fatal(err)
			}
			return all[0].Members[1].OwnTestFault
		}
		w.wait(10 * time.Minute)
		for range 5 {
			expect(w, "fault", listed(), "")
		}
		expect(w, "tries for five lists", tries, 1)
		broken = true
		w.wait(time.Minute)
		expect(w, "fault", listed(), "psql has failed")

		broken = false
		w.wait(time.Minute)
		expect(w, "fault after the repair", listed(), "")
		broken = true
		w.wait(5 * time.Second)
		w.expectText("warnings of a full list", strings.Join(w.statuses()["n2"].Warnings, ";"), "psql has failed")
	})
}

// A bake cannot rely on a login that fails before its turn.
func TestTests_CountOnlyWhatPasses(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		broken := false
		w.failLogin("n2", manifest.CheckRefused, func() bool { return broken })
		logins := func() string {
			w.wait(2 * time.Minute)
			all := w.host("n1").current.agent.Inventory.Tests(w.t.Context(), w.picture.Members)
			return strings.Join(all["n2"].Logins, " ")
		}
		expect(w, "logins", logins(), "db")
		broken = true
		expect(w, "logins with a wrong password", logins(), "")
	})
}
