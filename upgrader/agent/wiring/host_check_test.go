package wiring_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/wiring"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// proposing returns the records with a patch or a reboot that has not started, and that run.
func (w *world) proposing(order model.HostRun) (ledger.Picture, *model.Upgrade) {
	p, up := w.picture, w.stagedOnHosts(order)
	p.Runs = []*model.Upgrade{&up}
	w.publish()
	return p, &up
}

// findingsFor describes the findings of a for the start of a patch or a reboot.
func (w *world) findingsFor(a *wiring.Agent, order model.HostRun) string {
	p, up := w.proposing(order)
	return describeFindings(a.Executor.Findings(w.t.Context(), p, up, w.options))
}

// planOfPatch returns the plan that a makes for a patch.
func (w *world) planOfPatch(a *wiring.Agent) model.HostPlan {
	p, up := w.proposing(patchHosts)
	return a.Patching.PlanHosts(w.t.Context(), p, up)
}

func describeFindings(found []model.Finding) string {
	var all []string
	for _, f := range found {
		all = append(all, strings.TrimSpace(fmt.Sprint(f.Severity, " ", f.Name, " ", f.Member)))
	}
	return strings.Join(all, ", ")
}

func TestFindings_Hosts(t *testing.T) {
	for name, c := range map[string]struct {
		change func(w *world, n2 *member)
		want   string
	}{
		"ready":        {func(*world, *member) {}, ""},
		"not enabled":  {func(_ *world, m *member) { m.system.found = []model.Finding{{Name: "enabled", Severity: model.Hard}} }, "hard enabled n2"},
		"no helper":    {func(_ *world, m *member) { m.errs["Check"] = errors.New("no helper") }, "hard helper n2"},
		"unhealthy":    {func(_ *world, m *member) { m.sick = true }, "soft unhealthy n2"},
		"needed":       {func(_ *world, m *member) { m.fails["safe-to-stop"] = always }, "soft safe-to-stop n2"},
		"down":         {func(_ *world, m *member) { m.crash(time.Hour) }, "hard unreachable n2"},
		"awaited":      {func(w *world, m *member) { m.crash(time.Hour); w.options.Await = time.Hour }, ""},
		"excluded":     {func(w *world, m *member) { m.crash(time.Hour); w.options.Exclude = []string{"n2"} }, "soft quorum"},
		"all left out": {func(w *world, _ *member) { w.options.Exclude = []string{"n1", "n2", "n3"} }, "hard options"},
	} {
		run(t, name, 3, func(w *world) {
			c.change(w, w.host("n2"))
			expect(w, "findings", w.findingsFor(w.host("n1").current.agent, patchHosts), c.want)
		})
	}
}

func TestFindings_RebootWouldLoseQuorum(t *testing.T) {
	for voters, want := range map[int]string{1: "", 2: "soft quorum"} {
		run(t, fmt.Sprint(voters), voters, func(w *world) {
			a := w.host("n1").current.agent
			expect(w, "reboot", w.findingsFor(a, rebootHosts), want)
			expect(w, "no reboot", w.findingsFor(a, model.HostRun{Patch: true, Reboot: model.RebootNever}), "")
		})
	}
}

func TestPlanHosts_LeaderLast(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.leaders, w.host("n2").system.harmless, w.host("n3").system.needsReboot = []string{"n1"}, true, true
		w.without("hand-over")
		a := w.host("n1").current.agent
		plan, got := w.planOfPatch(a), ""
		for _, h := range plan.Hosts {
			got += fmt.Sprintln(h.Name, len(h.Packages), h.Restart, h.Reboot, h.Leads)
		}
		expect(w, "plan", got, "n2 1 [] false []\nn3 1 [db] true []\nn1 1 [db] false [db]\n")
		expect(w, "findings", describeFindings(plan.Findings), "advice leader n1")

		w.host("n2").errs["Freeze"] = errors.New("apt-get update failed")
		plan = w.planOfPatch(a)
		expect(w, "findings after a failure", describeFindings(plan.Findings), "hard packages n2")
		expect(w, "hosts after a failure", len(plan.Hosts), 0)
	})
}

func TestPatch_ChecksWaitForLock(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n3").errs["Freeze"] = model.Problemf(model.Conflict, "held by process 7")
		w.beginOnHosts(patchHosts)
		w.wait(time.Minute)
		expect(w, "lines", strings.Count(strings.Join(w.upgrade().Transcript, "\n"), "n3: waits: held by process 7"), 1)
		w.expectStops("")
		delete(w.host("n3").errs, "Freeze")
		w.finish()
		w.expectCompleted()
	})
}

func TestPatch_OfflineInstallsFromStagedDebs(t *testing.T) {
	offline := model.HostRun{Patch: true, Offline: true, Reboot: model.RebootIfNeeded}
	run(t, "installs", 3, func(w *world) {
		w.runOnHosts(offline)
		w.expectCompleted()
		expect(w, "hosts that have read the package", len(strings.Fields(w.hostsOf("debs"))), 3)
		expect(w, "downloads", w.hostsOf("download"), "")
	})
	run(t, "missing dependency", 3, func(w *world) {
		w.host("n3").errs["FreezeDebs"] = model.Problemf(model.Refused, "libssl3 is missing")
		w.runOnHosts(offline)
		expect(w, "final state", w.upgrade().Final, "n3: libssl3 is missing; nothing was changed")
		w.expectStops("")
	})
}
