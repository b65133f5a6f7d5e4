package wiring_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

const noDefault, noRoute = "the default route is gone", "the route to 10.9.0.0/16 is gone"

// networkWorld returns n2, which goes first, has a way back, and guards its network.
func networkWorld(w *world) *member {
	n2 := w.host("n2")
	n2.system.keeps = true
	n2.system.units = map[string]unit.Summary{ssh: wellUnit}
	n2.reconnect()
	n2.watchesHost = true
	n2.crash(0)
	w.wait(2 * time.Second)
	return n2
}

func (m *member) reconnect() {
	m.silent = false
	m.system.network = condition.Parts{noDefault: {Vital: true}, noRoute: {}}
}

func (m *member) cutOffBy(loss string) func() {
	return func() {
		m.silent = true
		delete(m.system.network, loss)
	}
}

func TestCutOff_UndoesAlone(t *testing.T) {
	for name, c := range map[string]struct{ loss, at, cure, reboots string }{
		"at once":           {noDefault, "patch", "reinstall", ""},
		"in the probation":  {noDefault, "[probation]", "reinstall", ""},
		"at the very end":   {noDefault, "before [done]", "reinstall", ""},
		"after the reboot":  {noDefault, "reboot", "reinstall", "n2"},
		"cured by a reboot": {noDefault, "patch", "reboot", "n2"},
		"by a lost route":   {noRoute, "patch", "reinstall", ""},
	} {
		run(t, name, 3, func(w *world) {
			n2 := networkWorld(w)
			n2.system.asksForReboot = c.at == "reboot"
			w.at("n2 "+c.at, n2.cutOffBy(c.loss))
			w.at("n2 "+c.cure, n2.reconnect)
			w.runOnHosts(patchHosts)
			w.expectUndo(model.Undone, c.loss)
			expect(w, "reboots", w.hostsOf("reboot"), c.reboots)
		})
	}
}

func TestCutOff_RepairedByHand(t *testing.T) {
	for name, c := range map[string]struct {
		arrange             func(*member, *model.HostRun)
		reinstalls, reboots string
	}{
		"one reboot":  {func(*member, *model.HostRun) {}, "n2", "n2"},
		"no reboot":   {func(_ *member, order *model.HostRun) { order.Reboot = model.RebootNever }, "n2", ""},
		"no way back": {func(m *member, _ *model.HostRun) { m.system.keeps = false }, "", ""},
		"still votes": {func(m *member, _ *model.HostRun) {
			m.hooks["n2 patch"] = func() {
				m.cutOffBy(noDefault)()
				m.stopped = false
				m.fails["safe-to-stop"] = always
			}
		}, "", ""},
	} {
		run(t, name, 3, func(w *world) {
			n2, order := networkWorld(w), patchHosts
			w.at("n2 patch", n2.cutOffBy(noDefault))
			c.arrange(n2, &order)
			w.beginOnHosts(order)
			w.wait(4 * time.Minute)
			n2.reconnect()
			w.finish()
			w.expectRow("n2", model.StepFailed, noDefault)
			expect(w, "reinstalls", w.hostsOf("reinstall"), c.reinstalls)
			expect(w, "reboots", w.hostsOf("reboot"), c.reboots)
		})
	}
}

func TestPartition_UndoesNothing(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := networkWorld(w)
		w.at("n2 patch", func() { n2.silent, n2.sick = true, true })
		w.beginOnHosts(patchHosts)
		w.wait(3 * time.Minute)
		n2.silent, n2.sick = false, false
		w.finish()
		w.expectCompleted()
	})
}

func TestPatch_LostRouteHoldsOthers(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := networkWorld(w)
		w.options.Deadline = time.Hour
		w.at("n2 patch", func() { delete(n2.system.network, noRoute) })
		w.beginOnHosts(patchHosts)
		w.wait(time.Minute)
		expect(w, "patched", w.hostsOf("patch"), "n2")
		w.expectText("wait", w.upgrade().Wait.Why, "theseus run resume u --ignore network")
		w.must(fsm.OpUpgradeResume, fsm.UpgradeResume{ID: "u", Ignore: model.IgnoreNetwork})
		w.finish()
		w.expectCompleted()
	})
}

// healthAfter returns the Health of a host that had no turn in a paused run.
func healthAfter(w *world, change func(*member)) turn.BakeHealth {
	n2 := networkWorld(w)
	w.beginOnHosts(patchHosts)
	w.must(fsm.OpUpgradePause, fsm.UpgradePause{ID: "u"})
	health := func() turn.BakeHealth {
		w.publish()
		h, err := n2.current.agent.Baselines.Health(w.t.Context(), "u")
		expect(w, "error", err, nil)
		w.wait(turn.GracePolls * time.Second)
		return h
	}
	health()
	change(n2)
	expect(w, "baseline of a further turn", n2.current.agent.Baselines.Write(turn.Baseline{Turn: "later"}), nil)
	health()
	return health()
}

func TestHealth(t *testing.T) {
	ends := func(s unit.Summary, cause unit.Cause) func(*member) {
		return func(m *member) {
			s.Description = "down"
			m.system.units[ssh] = s
			m.system.stops = map[string]unit.Cause{ssh: cause}
		}
	}
	fault := turn.BakeHealth{Faults: "down", Units: []string{ssh}}
	for name, c := range map[string]struct {
		change func(*member)
		want   turn.BakeHealth
	}{
		"SIGHUP":            {ends(unit.Summary{Stopped: true}, unit.Unasked), fault},
		"stopped":           {ends(unit.Summary{Stopped: true}, unit.Asked), turn.BakeHealth{Stopped: "down", ToStart: ssh}},
		"fails at its stop": {ends(unit.Summary{Failed: true}, unit.Asked), turn.BakeHealth{Stopped: "down", ToStart: ssh}},
		"one death":         {ends(unit.Summary{Settling: true, Restarts: 1}, ""), turn.BakeHealth{Unsure: "down"}},
		"two deaths":        {ends(unit.Summary{Settling: true, Restarts: 2}, ""), fault},
		"route":             {func(m *member) { delete(m.system.network, noRoute) }, turn.BakeHealth{Network: noRoute}},
		"default route":     {func(m *member) { delete(m.system.network, noDefault) }, turn.BakeHealth{Faults: noDefault}},
		"power cut":         {func(m *member) { m.system.boot++ }, turn.BakeHealth{Crashes: []string{"0"}}},
		"shutdown": {func(m *member) {
			m.system.boot++
			m.crash(0) // this cancels its context, as SIGTERM does
			m.wait(2 * time.Second)
		}, turn.BakeHealth{}},
	} {
		run(t, name, 3, func(w *world) {
			expect(w, "health", fmt.Sprintf("%+v", healthAfter(w, c.change)), fmt.Sprintf("%+v", c.want))
		})
	}
}
