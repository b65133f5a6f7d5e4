package wiring_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

var (
	twoUpdates = []model.PackageChange{{Name: "libc6", From: "1", To: "2"}, {Name: "notes", From: "1", To: "2"}}
	laterLibc  = []model.PackageChange{{Name: "libc6", From: "1", To: "3"}, twoUpdates[1]}
)

// offer gives every host these updates.
func (w *world) offer(updates []model.PackageChange) {
	for _, m := range w.members {
		m.system = operatingSystem{updates: updates}
	}
}

// failPatch runs a patch of twoUpdates that makes db unhealthy on n2.
func (w *world) failPatch() {
	w.offer(twoUpdates)
	w.at("n2 patch", func() { w.host("n2").sick = true })
	w.runOnHosts(patchHosts)
	w.wait(time.Minute)
}

func (w *world) planFindings() []model.Finding {
	return w.planOfPatch(w.host("n1").current.agent).Findings
}

func (w *world) patchAgain(id string) {
	up := w.stagedOnHosts(patchHosts)
	up.ID = id
	w.must(fsm.OpHostsStart, fsm.HostsStart{Upgrade: up})
	w.finish()
}

func TestPatch_OldHelperRefusesFailedUpdate(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.failPatch()
		w.host("n2").sick = false
		w.offer(twoUpdates)
		w.must(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"})
		w.wait(time.Minute)
		expect(w, "dry run", describeFindings(w.planFindings()), "soft failed-update n1, soft failed-update n2, soft failed-update n3")
		for _, id := range []string{"second", "third"} { // a refused patch does not hide the failed one
			w.patchAgain(id)
			w.expectText("final state", w.upgrade().Final, "after a failure, the update of libc6, notes is withheld")
			w.expectStops("n2")
		}

		w.options.Ignore = []string{"failed-update"}
		expect(w, "once it is accepted", describeFindings(w.planFindings()), "")
		w.patchAgain("accepted")
		w.expectCompleted()
		w.options.Ignore = nil
		expect(w, "after a success", describeFindings(w.planFindings()), "")
	})
}

func TestPlanHosts_AfterFailedPatch(t *testing.T) {
	for name, c := range map[string]struct {
		updates  []model.PackageChange
		repaired bool
		findings int
	}{
		"same versions":             {twoUpdates, false, 3},
		"later version":             {laterLibc[:1], true, 0},
		"one suspect is left":       {laterLibc, false, 3},
		"earlier version, not cure": {[]model.PackageChange{{Name: "libc6", From: "1", To: "1.5"}, twoUpdates[1]}, false, 3},
	} {
		run(t, name, 3, func(w *world) {
			w.failPatch()
			w.host("n2").sick = !c.repaired
			w.offer(c.updates)
			w.wait(time.Minute)
			expect(w, "findings", len(w.planFindings()), c.findings)
		})
	}
}

func TestPlanHosts_FailureWithoutChanges(t *testing.T) {
	run(t, "nothing installed", 3, func(w *world) {
		w.host("n2").system.installFails = "the snapshot failed"
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "no package was changed")
		expect(w, "findings", describeFindings(w.planFindings()), "")
	})
}

func TestPatch_GivenUpTurnWithholdsAll(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n2").system.installTakes = time.Hour
		w.beginOnHosts(patchHosts)
		w.awaitReason("is never killed")
		w.must(fsm.OpHostGiveUp, fsm.HostRef{Member: "n2"})
		w.finish()
		w.expectRow("n2", model.StepFailed, "given up")
		expect(w, "withheld", fmt.Sprint(w.upgrade().Withheld), "[libc6=2]")
	})
}
