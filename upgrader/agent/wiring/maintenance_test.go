package wiring_test

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func (w *world) enter(name string, stop bool) {
	w.must(fsm.OpMaintenanceEnter, fsm.MaintenanceEnter{Maintenance: model.Maintenance{ID: "m", Member: name, Stop: stop}})
}

func (w *world) awaitEntered() {
	w.t.Helper()
	w.until(func() bool { return w.picture.OldestMaintenance().Step == model.MaintenanceEntered })
}

// expectMaintenance lets half a minute pass, and checks the step and the reason for waiting.
func (w *world) expectMaintenance(step model.MaintenanceStep, why string) {
	w.t.Helper()
	w.wait(30 * time.Second)
	expect(w, "step", w.picture.OldestMaintenance().Step, step)
	w.expectText("reason for waiting", w.picture.OldestMaintenance().Why, why)
}

func TestMaintenance_EnterAndExit(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.enter("n3", true)
		w.expectMaintenance(model.MaintenanceEntered, "")
		w.host("n3").sick = true
		w.must(fsm.OpMaintenanceExit, fsm.MaintenanceExit{Member: "n3"})
		w.expectMaintenance(model.MaintenanceExiting, "db is not healthy")
		w.host("n3").sick = false
		w.until(func() bool { return w.picture.OldestMaintenance() == nil })
		expect(w, "story", strings.ReplaceAll(strings.Join(w.events("n3"), " "), "safe-to-stop@old ", ""), "drain@old hand-over@old stop start undrain@old")
	})
}

func TestMaintenance_OtherHostFails(t *testing.T) {
	run(t, "during the drain", 3, func(w *world) {
		w.at("n2 drain@old", func() { w.host("n1").sick = true })
		w.enter("n2", true)
		w.expectMaintenance(model.MaintenanceEntering, "db is not healthy on n1")
		w.expectStops("")
	})
	run(t, "before the entry is recorded", 3, func(w *world) {
		w.at("n2 before maintenance step", func() { w.noQuorum, w.host("n1").sick = true, true })
		w.enter("n2", true)
		w.wait(10 * time.Second)
		w.noQuorum = false
		w.expectMaintenance(model.MaintenanceEntering, "db is not healthy on n1")
		w.expectStory("n2", "stop start")
	})
}

func TestMaintenance_DrainsAgainAfterReboot(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.at("n3 hand-over@old", func() { w.host("n3").crash(5 * time.Second) })
		w.enter("n3", false)
		w.awaitEntered()
		expect(w, "drains", w.hostsOf("drain@old"), "n3 n3")
	})
}

func TestMaintenance_ProblemsOnOwnHost(t *testing.T) {
	run(t, "cannot be asked", 3, func(w *world) {
		w.host("n3").errs["Probe"] = model.Problemf(model.Refused, "db.yaml, line 3: unknown field")
		w.enter("n3", false)
		w.expectMaintenance(model.MaintenanceEntering, "db cannot be asked on n3: db.yaml, line 3")
		delete(w.host("n3").errs, "Probe")
		w.expectMaintenance(model.MaintenanceEntered, "")
		expect(w, "hand-overs", w.hostsOf("hand-over@old"), "n3")
	})
	run(t, "has a misnamed manifest", 3, func(w *world) {
		w.host("n2").strays = []string{"db.yml registers no service"}
		w.enter("n2", false)
		w.expectMaintenance(model.MaintenanceEntering, "db.yml registers no service: rename or remove it")
	})
	run(t, "is unhealthy", 3, func(w *world) {
		w.host("n2").sick = true
		w.enter("n2", true)
		w.expectMaintenance(model.MaintenanceEntered, "db was not asked whether it can spare the host")
	})
}

func TestMaintenance_ExplainsOnlyItsOwnChanges(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n3 := w.host("n3")
		n3.current.agent.Inventory.RecordNow(w.t.Context())
		n3.system.installed = true
		w.must(fsm.OpMaintenanceEnter, fsm.MaintenanceEnter{Maintenance: model.Maintenance{ID: "m", Member: "n3", By: "ann", Reason: "libc"}})
		w.awaitEntered()
		n3.system.installed = false
		w.must(fsm.OpMaintenanceExit, fsm.MaintenanceExit{Member: "n3"})
		w.until(func() bool { return w.picture.OldestMaintenance() == nil })
		var by []string
		err := n3.current.agent.Inventory.Records.View(func(v *fsm.View) error {
			return v.EachHostChange("", func(string, []byte) bool { return true }, func(_ string, c model.HostChange) error {
				by = append(by, c.By)
				return nil
			})
		})
		expect(w, "error", err, nil)
		expect(w, "authors", strings.Join(by, "|"), "|ann, in maintenance: libc")
	})
}
