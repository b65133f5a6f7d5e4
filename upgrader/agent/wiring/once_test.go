package wiring_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report"
)

// with adds commands to the manifest, and waits until the members have reported them.
func (w *world) with(commands ...string) {
	w.build.Commands = slices.Concat(w.build.Commands, commands)
	w.wait(4 * time.Second)
}

// expectOrder compares the order of the events with the given names, on all hosts and for any image.
func (w *world) expectOrder(want string, names ...string) {
	w.t.Helper()
	var got []string
	for _, e := range w.story {
		if name, _, _ := strings.Cut(e.what, "@"); slices.Contains(names, name) {
			got = append(got, name)
		}
	}
	expect(w, "order", strings.Join(got, " "), want)
}

func (w *world) expectPrepared(want string) {
	w.t.Helper()
	w.expectOrder(want, "prepare", "stop", "unprepare")
}

func (w *world) awaitUnprepared() {
	w.t.Helper()
	w.until(func() bool { return len(w.picture.Preparations) == 0 })
}

func TestPrepare_OnceBeforeAllHostsAndUndoneAfter(t *testing.T) {
	for name, begin := range map[string]func(*world){
		"upgrade": (*world).begin,
		"restart": (*world).beginRestart,
		"patch":   func(w *world) { w.beginOnHosts(patchHosts) },
		"reboot":  func(w *world) { w.beginOnHosts(rebootHosts) },
	} {
		run(t, name, 3, func(w *world) {
			w.with("prepare", "unprepare")
			w.host("n1").takes["unprepare"], w.host("n1").takes["unprepare@old"] = 4*time.Second, 4*time.Second
			begin(w)
			w.finish()
			w.expectCompleted()
			w.expectPrepared("prepare stop stop stop unprepare")
			expect(w, "preparations at the end", len(w.picture.Preparations), 0)
		})
	}
	run(t, "rollback", 2, func(w *world) {
		w.with("prepare", "unprepare")
		w.options.Hold = true
		w.begin()
		w.until(func() bool { return w.upgrade().Phase == model.PhaseFinished })
		w.askRollback()
		w.finish()
		w.awaitUnprepared()
		w.expectPrepared("prepare stop stop unprepare prepare stop stop unprepare")
	})
	run(t, "maintenance", 3, func(w *world) {
		w.with("prepare", "unprepare")
		w.enter("n2", true)
		w.expectMaintenance(model.MaintenanceEntered, "")
		w.expectPrepared("prepare stop")
		w.must(fsm.OpMaintenanceExit, fsm.MaintenanceExit{Member: "n2"})
		w.awaitUnprepared()
		w.expectOrder("start undrain unprepare", "start", "undrain", "unprepare")
	})
	run(t, "without unprepare", 2, func(w *world) {
		w.with("prepare")
		w.beginRestart()
		w.finish()
		w.awaitUnprepared()
		w.expectPrepared("prepare stop stop")
	})
}

func TestPrepare_Failure(t *testing.T) {
	run(t, "fails the run", 2, func(w *world) {
		w.with("prepare", "unprepare")
		w.host("n1").fails["prepare"] = always
		w.roll()
		w.expectRow("n1", model.StepFailed, "db on n1: prepare failed; db was not stopped")
		w.awaitUnprepared()
		w.expectPrepared("prepare unprepare")
	})
	run(t, "does not block an unhealthy instance", 2, func(w *world) {
		w.with("prepare")
		w.options.Ignore = []string{model.IgnoreUnhealthy}
		w.host("n1").fails["healthy:old"], w.host("n2").fails["prepare"] = always, 1
		w.roll()
		w.expectCompleted()
		expect(w, "hosts of prepare", w.hostsOf("prepare"), "n2 n1")
	})
	run(t, "is repeated in a maintenance", 2, func(w *world) {
		w.with("prepare")
		w.host("n1").fails["prepare"] = always
		w.enter("n1", true)
		w.expectMaintenance(model.MaintenanceEntering, "prepare failed")
		w.host("n1").fails["prepare"] = 0
		w.awaitEntered()
	})
}

func TestUnprepare_AfterEarlyEnd(t *testing.T) {
	run(t, "stop", 3, func(w *world) {
		w.with("prepare", "unprepare")
		w.at("n1 stop", func() { w.must(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: "u"}) })
		w.begin()
		w.until(func() bool { return w.upgrade() == nil })
		w.awaitUnprepared()
		w.expectPrepared("prepare stop unprepare")
	})
	run(t, "give-up of the host that ran prepare", 3, func(w *world) {
		w.with("prepare", "unprepare")
		w.at("n1 stop", func() {
			w.host("n1").crash(time.Hour)
			w.must(fsm.OpHostGiveUp, fsm.HostRef{Member: "n1"})
		})
		w.runOnHosts(patchHosts)
		w.awaitUnprepared()
		expect(w, "hosts", w.hostsOf("prepare@old")+" "+w.hostsOf("unprepare@old"), "n1 n2")
	})
	for _, at := range []string{"prepare", "unprepare"} {
		run(t, "crash in "+at, 1, func(w *world) {
			w.with("prepare", "unprepare")
			w.host("n1").crashAt(at)
			w.roll()
			expect(w, "hosts", w.hostsOf(at), "n1 n1")
		})
	}
}

func TestUnprepare_Failure(t *testing.T) {
	for name, resolve := range map[string]func(*world){
		"is retried":  func(w *world) { w.host("n1").fails["unprepare"] = 0 },
		"is given up": func(w *world) { w.must(fsm.OpHostGiveUp, fsm.HostRef{Member: "n1"}) },
	} {
		run(t, name, 2, func(w *world) {
			w.with("prepare", "unprepare")
			w.host("n1").fails["unprepare"] = always
			w.roll()
			w.must(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"})
			w.wait(time.Minute)
			w.expectText("issues", strings.Join(report.Issues(w.picture, w.picture.Default()), "\n"), "unprepare is still owed, and is retried: db on n1: unprepare failed")
			resolve(w)
			w.awaitUnprepared()
		})
	}
}

func TestFinalize(t *testing.T) {
	run(t, "after the soak and the point of no return", 2, func(w *world) {
		w.with("prepare", "unprepare", "finalize")
		w.options.Soak = time.Minute
		w.at("n1 finalize", func() {
			up := w.upgrade()
			expect(w, "state during finalize", [3]bool{up.Soaked == time.Minute, up.NoReturn != nil, up.Completed}, [3]bool{true, true, false})
			expect(w, "rollback is refused", w.apply(fsm.New(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: "u", By: "admin"})) != nil, true)
			expect(w, "unstage is refused", w.apply(fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"})) != nil, true)
			expect(w, "followers wait", report.Waiting(w.picture, w.picture.Default()).Confirming, true)
		})
		w.roll()
		w.expectCompleted()
		w.expectOrder("stop stop unprepare finalize", "stop", "unprepare", "finalize")
	})
	run(t, "failure", 2, func(w *world) {
		w.with("finalize")
		w.options.OnFailure = model.OnFailureRollback
		w.host("n1").fails["finalize"] = 1
		w.roll()
		w.wait(time.Minute)
		expect(w, "status", w.upgrade().Status(), "failed")
		w.expectText("final state", w.upgrade().Final, "db on n1: finalize failed")
		w.start()
		w.finish()
		w.expectCompleted()
		w.expectOrder("stop stop finalize finalize", "stop", "finalize")
	})
	run(t, "crash", 1, func(w *world) {
		w.with("finalize")
		w.host("n1").crashAt("finalize")
		w.roll()
		w.expectCompleted()
		w.expectOrder("finalize finalize", "finalize")
	})
	run(t, "not on a host that was left out", 2, func(w *world) {
		w.with("finalize")
		w.options.Exclude, w.host("n2").installed = []string{"n2"}, []string{"old", "new"}
		w.begin()
		w.until(func() bool { return w.upgrade().Phase == model.PhaseFinished })
		w.host("n1").sick = true
		w.must(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: "u", Without: []string{"n2"}})
		w.finish()
		expect(w, "hosts", w.hostsOf("finalize"), "n1")
	})
	run(t, "not in a restart", 1, func(w *world) {
		w.with("finalize")
		w.beginRestart()
		w.finish()
		w.expectCompleted()
		w.expectOrder("", "finalize")
	})
}
