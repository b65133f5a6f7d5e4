package wiring_test

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestAfterStart_RunsInServiceTurn(t *testing.T) {
	run(t, "upgrade", 1, func(w *world) {
		w.with("after-start")
		w.roll()
		w.expectStory("n1", "stop start:new after-start [probation] undrain [done]")
	})
	run(t, "failure", 1, func(w *world) {
		w.with("after-start")
		w.host("n1").fails["after-start"] = always
		w.at("n1 start:old", func() { w.host("n1").fails["after-start"] = 0 })
		w.roll()
		w.expectRow("n1", model.StepReverted, "after-start failed")
		w.expectStory("n1", "start:old after-start@old undrain [reverted]")
		w.expectBlame(true)
	})
	for _, at := range []string{"stop", "start:new", "[probation]"} {
		run(t, "crash at "+at, 1, func(w *world) {
			w.with("after-start")
			w.at("n1 "+at, func() { w.host("n1").crash(time.Second); w.story = nil })
			w.roll()
			w.expectOrder("after-start undrain", "after-start", "undrain")
		})
	}
	run(t, "crash that outlasts the turn", 3, func(w *world) {
		w.with("after-start")
		w.at("n1 [done]", func() { w.story = nil })
		w.at("n2 stop", func() { w.host("n2").crash(time.Minute) })
		w.beginRestart()
		w.finish()
		w.wait(time.Minute)
		w.expectStory("n2", "stop start:old after-start@old undrain@old")
	})
}

func TestAfterStart_RunsInPatchAndReboot(t *testing.T) {
	for name, order := range map[string]model.HostRun{"patch": patchHosts, "reboot": rebootHosts} {
		run(t, name, 1, func(w *world) {
			w.with("after-start")
			w.runOnHosts(order)
			w.expectStory("n1", "start after-start@old [probation] undrain@old [done]")
		})
	}
	run(t, "power cut in a patch that stops nothing", 1, func(w *world) {
		w.with("after-start")
		n1 := w.host("n1")
		n1.system.harmless = true
		w.at("n1 patch", func() { n1.system.boot++; n1.crash(time.Second) })
		w.runOnHosts(patchHosts)
		w.expectStory("n1", "patch after-start@old check@old [probation] [done]")
	})
	run(t, "failure", 1, func(w *world) {
		w.with("after-start")
		w.host("n1").fails["after-start"] = always
		w.runOnHosts(patchHosts)
		w.expectRow("n1", model.StepFailed, "db: after-start failed")
	})
	run(t, "maintenance", 2, func(w *world) {
		w.with("after-start")
		w.enter("n1", false)
		w.awaitEntered()
		w.host("n1").fails["after-start"] = always
		w.must(fsm.OpMaintenanceExit, fsm.MaintenanceExit{Member: "n1"})
		w.expectMaintenance(model.MaintenanceExiting, "after-start failed")
		w.host("n1").fails["after-start"], w.story = 0, nil
		w.until(func() bool { return w.picture.OldestMaintenance() == nil })
		w.expectStory("n1", "after-start@old undrain@old")
	})
}
