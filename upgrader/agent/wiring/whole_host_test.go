package wiring_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestPatch_WorseHostStaysDrainedUntilRepaired(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := guardedWorld(w)
		w.at("n2 patch", func() { breaksSSH(n2) })
		w.runOnHosts(patchHosts)
		w.wait(time.Minute)
		w.expectText("issues", fmt.Sprint(w.picture.Members["n2"].Services[0].Issues), "db stays drained: since the host's last turn, "+ssh)
		n2.system.units[ssh] = wellUnit
		w.wait(15 * time.Second)
		w.expectStory("n2", "[failed] undrain@old")
	})
}

func TestReboot_AcceptedFaultIsWarning(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := guardedWorld(w)
		w.at("n2 patch", func() { breaksSSH(n2) })
		w.runOnHosts(patchHosts)
		w.options.Ignore = []string{model.IgnoreUnhealthy}
		next := w.stagedOnHosts(rebootHosts)
		next.ID = "next"
		w.must(fsm.OpHostsStart, fsm.HostsStart{Upgrade: next})
		w.finish()
		w.expectText("result", w.upgrade().Final, "n2: rebooted, warning: "+ssh+" has failed")
	})
}

func TestPatch_UnitStoppedByDrainIsExcused(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		units := guardedWorld(w).system.units
		w.at("n2 drain@old", func() { delete(units, ssh) })
		w.at("n2 undrain@old", func() { units[ssh] = wellUnit })
		w.runOnHosts(patchHosts)
		expect(w, "result", w.upgrade().Final, "n1, n2, n3: patched, restarted db")
	})
}

func TestPatch_UnitMustSettleAfterDeath(t *testing.T) {
	for name, settles := range map[string]bool{"settles": true, "keeps dying": false} {
		run(t, name, 3, func(w *world) {
			units := guardedWorld(w).system.units
			w.at("n2 patch", func() { units[ssh] = unit.Summary{Settling: true, Description: "it has died"} })
			w.beginOnHosts(patchHosts)
			w.wait(unit.SettleTime)
			if settles {
				units[ssh] = wellUnit
			}
			w.finish()
			expect(w, "completed", w.upgrade().Completed, settles)
		})
	}
}

func TestPatch_UnitDiesAfterProbation(t *testing.T) {
	for event, patched := range map[string]string{"n2 [done]": "n2", "n1 patch": "n2 n1", "n3 patch": "n2 n1 n3"} {
		run(t, event, 3, func(w *world) {
			n2 := guardedWorld(w)
			w.at(event, func() { breaksSSH(n2) })
			w.runOnHosts(patchHosts)
			expect(w, "patched", w.hostsOf("patch"), patched)
			expect(w, "status", w.upgrade().Status(), "failed")
			w.expectText("message", w.told(), ssh+" has failed")
		})
	}
}

func TestPatch_OptionalUnitHoldsOthers(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := guardedWorld(w)
		n2.system.units[ssh] = unit.Summary{Duty: unit.Optional, Well: true}
		w.at("n2 patch", func() { breaksSSH(n2) })
		w.expectHold(ssh + " has failed")
		w.must(fsm.OpUpgradeResume, fsm.UpgradeResume{ID: "u", Ignore: model.IgnoreLosses})
		w.finish()
		w.expectText("result", w.upgrade().Final, "n2: patched, restarted db, warning: "+ssh+" has failed")
	})
}

func TestPatch_ChecksServiceThatKeptRunning(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := w.host("n2")
		n2.system.harmless = true
		w.at("n2 patch", func() { failsCheck(n2) })
		w.expectHold("db is not ready for a restart")
		delete(n2.fails, "check")
		w.finish()
		w.expectText("result", w.upgrade().Final, "n2: patched, warning: db is not ready for a restart: check failed")
	})
}

func TestPatch_LaterHostsLearnOfRestart(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		for _, m := range w.members {
			m.system.harmless = true
		}
		w.at("n2 patch", func() { w.host("n2").pid = "restarted" })
		w.runOnHosts(patchHosts)
		w.expectStory("n3", "drain@old hand-over@old [leaving] stop patch start [probation] undrain@old [done]")
		w.expectText("result", w.upgrade().Final, "n2: patched, restarted db, warning: the installation restarted db unasked")
	})
}

func TestPatch_DrainsAgainAfterMaintainerScript(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := w.host("n2")
		n2.system.asksForReboot = true
		w.at("n2 patch", func() { n2.stopped, n2.pid = false, "restarted" })
		w.runOnHosts(patchHosts)
		expect(w, "drains", w.hostsOf("drain@old"), "n2 n2 n1 n3")
	})
}

func TestPatch_OldCode(t *testing.T) {
	type testCase struct {
		restartOthers bool
		alter         func(*host.Needs)
		want          string
	}
	for name, c := range map[string]testCase{
		"is named":          {false, func(*host.Needs) {}, "n2: updates installed, old code still runs in " + ssh},
		"is restarted":      {true, func(*host.Needs) {}, "n2: patched, restarted " + ssh},
		"beneath a service": {true, func(n *host.Needs) { n.Others.Services = n.Services }, "n2: patched, restarted db, " + ssh},
		"needs a reboot":    {true, func(n *host.Needs) { n.Others = host.Others{Reboot: []string{"dbus.service"}} }, "n2: patched, rebooted"},
		"is a guess": {false, func(n *host.Needs) { n.Replaced, n.Doubtful = map[string]string{"db": "/opt/a.so"}, n.Services },
			"n2: updates installed, old code still runs in db"},
	} {
		run(t, name, 3, func(w *world) {
			os := &w.host("n2").system
			os.harmless = true
			os.alter = func(n *host.Needs) error { c.alter(n); return nil }
			w.at("n2 patch", func() { os.staleSSH = true })
			w.runOnHosts(model.HostRun{Patch: true, Reboot: model.RebootIfNeeded, RestartOthers: c.restartOthers})
			w.expectText("result", w.upgrade().Final, c.want)
		})
	}
}

func TestReboot_MissedKernel(t *testing.T) {
	for name, firstBoot := range map[string]int{"known before": 0, "in this reboot": 1} {
		run(t, name, 3, func(w *world) {
			os := &w.host("n2").system
			os.alter = func(n *host.Needs) error {
				if os.boot >= firstBoot {
					n.MissedKernel = "kernel 6.2 did not boot"
				}
				return nil
			}
			w.runOnHosts(rebootHosts)
			expect(w, "completed", w.upgrade().Completed, firstBoot == 0)
		})
	}
}

func TestAfterStart_CancelledWhenInstanceDies(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := guardedWorld(w)
		n2.takes["after-start@old"] = time.Hour
		w.at("n2 after-start@old", func() { n2.stopped = true })
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "the instance has died")
	})
}

func TestMaintenance_StaysOut(t *testing.T) {
	type testCase struct {
		stop   bool
		change func(*member)
		want   string
	}
	reboot := func(m *member) {
		m.stopped = false
		m.crash(5 * time.Second)
	}
	for name, c := range map[string]testCase{
		"undisturbed":           {false, func(*member) {}, ""},
		"reboot":                {false, reboot, "drain@old"},
		"restart":               {false, func(m *member) { m.pid = "restarted" }, "drain@old"},
		"drained unit starts":   {false, func(m *member) { m.system.units[ssh] = wellUnit }, "drain@old"},
		"elected":               {false, func(m *member) { m.leaders = []string{"n2"} }, "hand-over@old"},
		"stop, reboot":          {true, reboot, "drain@old stop"},
		"stop, started by hand": {true, func(m *member) { m.stopped, m.pid = false, "restarted" }, "drain@old"},
	} {
		run(t, name, 3, func(w *world) {
			w.without("safe-to-stop")
			n2 := guardedWorld(w)
			stopUnit := func() { delete(n2.system.units, ssh) }
			w.hooks["n2 drain@old"] = stopUnit
			w.enter("n2", c.stop)
			w.awaitEntered()
			expect(w, "held", n2.system.held, c.stop)
			w.story = nil
			w.hooks["n2 drain@old"] = stopUnit
			c.change(n2)
			w.expectMaintenance(model.MaintenanceEntered, "")
			expect(w, "events", strings.Join(w.events("n2"), " "), c.want)
		})
	}
}

func TestMaintenance_ExitComparesHost(t *testing.T) {
	type testCase struct {
		change func(*member)
		waits  string
	}
	for name, c := range map[string]testCase{
		"unit failed":            {breaksSSH, ssh + " has failed"},
		"unit stopped":           {func(m *member) { clear(m.system.units) }, ""},
		"unmounted":              {func(m *member) { m.system.mounts = nil }, ""},
		"mount lost in a reboot": {func(m *member) { m.system.mounts, m.system.boot = nil, 1 }, "/data is no longer mounted"},
	} {
		run(t, name, 3, func(w *world) {
			n2 := guardedWorld(w)
			n2.system.mounts = map[string]condition.Mount{"/data": {}}
			w.enter("n2", false)
			w.awaitEntered()
			c.change(n2)
			w.must(fsm.OpMaintenanceExit, fsm.MaintenanceExit{Member: "n2"})
			if c.waits != "" {
				w.expectMaintenance(model.MaintenanceExiting, c.waits)
				expect(w, "undrains", w.hostsOf("undrain@old"), "")
				w.must(fsm.OpHostGiveUp, fsm.HostRef{Member: "n2"})
			}
			w.until(func() bool { return w.picture.OldestMaintenance() == nil && w.hostsOf("undrain@old") == "n2" })
		})
	}
}

func TestMaintenance_WarnsOfWorseHost(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := guardedWorld(w)
		n2.system.staleSSH = true
		w.at("n2 restart-others", func() { breaksSSH(n2) })
		w.runOnHosts(model.HostRun{Patch: true, Reboot: model.RebootNever, RestartOthers: true})
		w.expectRow("n2", model.StepFailed, "other units were restarted for a new /lib/libc.so.6")
		w.enter("n3", false)
		w.expectMaintenance(model.MaintenanceEntered, "n2: since the host's last turn, "+ssh)
	})
}

func TestMaintenance_BackInServiceIsReported(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.enter("n2", false)
		w.awaitEntered()
		w.host("n1").sick = true
		w.host("n2").pid = "restarted"
		w.expectMaintenance(model.MaintenanceEntered, "must not be taken down yet: db is not healthy on n1")
		expect(w, "drains", w.hostsOf("drain@old"), "n2")
		expect(w, "serving", w.picture.OldestMaintenance().Serving, true)
		w.host("n1").sick = false
		w.expectMaintenance(model.MaintenanceEntered, "")
		expect(w, "serving", w.picture.OldestMaintenance().Serving, false)
		expect(w, "drains", w.hostsOf("drain@old"), "n2 n2")
	})
}

func TestPlanHosts_FindingsOfServices(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.leaders = nil
		failsCheck(w.host("n2"))
		p, up := w.picture, w.stagedOnHosts(patchHosts)
		p.Runs = []*model.Upgrade{&up}
		w.publish()
		found := fmt.Sprint(w.host("n1").current.agent.Patching.PlanHosts(w.t.Context(), p, p.Default()).Findings)
		w.expectText("findings", found, "n2: db is not ready for a restart: check failed")
		w.expectText("findings", found, "no instance of db is its leader")
	})
}

func TestPatch_RebootWaitsForSnapshot(t *testing.T) {
	for name, ends := range map[string]bool{"unmounted": true, "stays": false} {
		run(t, name, 3, func(w *world) {
			n2 := w.host("n2")
			n2.system.asksForReboot = true
			n2.system.mounts = map[string]condition.Mount{"/snapshot": {ByHand: true}}
			n2.system.atBoot = []model.Finding{{Name: "mounts", Severity: model.Soft, What: "/snapshot would not return"}}
			w.beginOnHosts(patchHosts)
			w.wait(w.options.Deadline / 2)
			expect(w, "rebooted", w.hostsOf("reboot"), "")
			expect(w, "db is stopped", n2.stopped, false)
			if ends {
				n2.system.mounts = nil
				n2.system.atBoot = nil
			}
			w.finish()
			expect(w, "completed", w.upgrade().Completed, ends)
		})
	}
}
