package wiring_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// In these tests n2 has the first turn, since n1 leads the cluster and n3 leads db.

// awaitReason runs until the record gives a reason for waiting that contains part.
func (w *world) awaitReason(part string) {
	w.t.Helper()
	w.until(func() bool { return strings.Contains(w.upgrade().Wait.Why, part) })
}

func TestPatch_StopsBeforeInstall(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.runOnHosts(patchHosts)
		w.expectCompleted()
		expect(w, "order", w.hostsOf("patch"), "n2 n1 n3")
		w.expectStory("n3", "drain@old hand-over@old [leaving] stop patch start [probation] undrain@old [done]")
		expect(w, "successors", fmt.Sprint(w.host("n3").system.successors), "[127.42.0.1 127.42.0.2]")
		expect(w, "successors that are done", w.host("n3").system.done, 2)
		expect(w, "final state", w.upgrade().Final, "n1, n2, n3: patched, restarted db")
	})
}

func TestPatch_HarmlessUpdate(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n3").system.harmless = true
		w.runOnHosts(patchHosts)
		w.expectStory("n3", "[claimed] [draining] [leaving] patch check@old [probation] [done]")
	})
}

// The update was planned as harmless, so no safety check ran for it. The checks must run before an unplanned
// reboot.
func TestPatch_UnplannedReboot(t *testing.T) {
	for _, refusal := range []string{"safe-to-stop", "quorum"} {
		run(t, refusal, 3, func(w *world) {
			n2 := w.host("n2")
			n2.system.harmless, n2.system.asksForReboot, n2.fails[refusal] = true, true, always
			w.beginOnHosts(patchHosts)
			w.awaitReason("n2 waits up to 30s for the other hosts")
			w.expectStops("")
			n2.fails[refusal] = 0
			w.finish()
			w.expectCompleted()
			expect(w, "reboots", w.hostsOf("reboot"), "n2")
		})
	}
}

func TestPatch_InstallFails(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n2").system.installFails = "E: dpkg returned an error code"
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "E: dpkg returned an error code; no package was changed")
		w.expectStory("n2", "stop patch start [failed]")
		w.expectStops("n2")
	})
}

func TestPatch_BreaksService(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.at("n2 patch", func() { w.host("n2").sick = true })
		w.runOnHosts(patchHosts)
		w.wait(time.Minute)
		w.expectRow("n2", model.StepFailed, "db is not healthy: refused; the log of n2 ends with \"oops\"; changed packages: libc6 1 -> 2")
		expect(w, "failures", fmt.Sprint(w.upgrade().Result.Failures), `[{n2 after 5s, db is not healthy: refused false {db [the log of n2 ends with "oops"]}}]`)
		w.expectStory("n2", "stop patch start [failed]") // no undrain follows: the unhealthy instance stays drained
		w.expectStops("n2")
	})
}

func TestPatch_NamesDowngrade(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n2").system.alter = func(n *host.Needs) error {
			n.Downgrades = map[string]string{"libc6": "libc6-1"}
			return nil
		}
		w.at("n2 patch", func() { w.host("n2").sick = true })
		w.runOnHosts(patchHosts)
		w.wait(time.Minute)
		w.expectRow("n2", model.StepFailed, "`sudo dnf downgrade libc6-1`")
	})
}

// A turn that fails before its health check leaves the result of a probe from before the stop.
func TestPatch_EarlyFailureKeepsBrokenServiceDrained(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n2").system.installFails = "E: dpkg returned an error code"
		w.at("n2 patch", func() { w.host("n2").sick = true })
		w.runOnHosts(patchHosts)
		w.wait(time.Minute)
		w.expectStory("n2", "stop patch start [failed]")
		w.expectText("issues", w.host("n2").issues(), "db stays drained until it is healthy")
	})
}

func TestPatch_SlowInstallIsAwaited(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n2").system.installTakes = 4 * w.options.Deadline
		w.beginOnHosts(patchHosts)
		w.awaitReason("the package manager on n2 has run for more than 30s, and is never killed")
		w.finish()
		w.expectCompleted()
	})
}

func TestPatch_StillRunsReplacedFile(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n2").system.alter = func(n *host.Needs) error {
			n.Restart, n.Replaced = n.Services, map[string]string{"db": "/lib/libc.so.6"}
			return nil
		}
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "db still runs the replaced file /lib/libc.so.6")
		w.expectStops("n2")
	})
}

func TestReboot_BootIDUnchanged(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n2").system.ignoresReboot = true
		w.runOnHosts(rebootHosts)
		w.expectRow("n2", model.StepFailed, "the reboot did not happen within 30s: its boot ID is unchanged")
		w.expectStory("n2", "stop reboot start [failed]")
		w.expectStops("n2")
	})
}

func TestReboot_BootIDUnreadable(t *testing.T) {
	for name, unreadable := range map[string]func(*host.Needs) error{
		"error": func(*host.Needs) error { return errors.New("no boot ID: the helper is down") },
		"empty": func(n *host.Needs) error { n.Boot.ID = ""; return nil },
	} {
		for _, reboots := range []bool{true, false} {
			run(t, fmt.Sprint(name, " reboots=", reboots), 3, func(w *world) {
				os := &w.host("n2").system
				os.needsReboot, os.ignoresReboot = true, !reboots
				w.at("n2 reboot", func() { os.alter = unreadable })
				w.beginOnHosts(model.HostRun{Reboot: model.RebootIfNeeded})
				w.wait(3 * w.options.Deadline)
				w.expectRow("n2", model.StepLeaving, "")
				w.expectText("reason for waiting", w.upgrade().Wait.Why, "boot ID")
				os.alter = nil
				w.finish()
				expect(w, "completed", w.upgrade().Completed, reboots)
				expect(w, "reboots", w.hostsOf("reboot"), "n2")
			})
		}
	}
}

func TestReboot_StillNeeded(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		os := &w.host("n2").system
		os.needsReboot, os.bootsOldKernel = true, true
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "it still needs a reboot after its reboot (kernel 6.2)")
		expect(w, "reboots", w.hostsOf("reboot"), "n2")
		w.expectStops("n2")
	})
}

// blockers returns the ways in which another process delays a patch that needs a reboot.
func blockers() map[string]func(*operatingSystem, string) {
	return map[string]func(*operatingSystem, string){
		"lock":      func(os *operatingSystem, by string) { os.locked = by },
		"inhibitor": func(os *operatingSystem, by string) { os.inhibited = by },
	}
}

func TestHostTurn_BlockedBeforeClaim(t *testing.T) {
	for name, block := range blockers() {
		run(t, name, 3, func(w *world) {
			os := &w.host("n2").system
			os.needsReboot = true
			block(os, "held by process 7")
			w.beginOnHosts(patchHosts)
			w.awaitReason("n2: held by process 7")
			expect(w, "claims", w.hostsOf("[claimed]"), "")
			block(os, "")
			w.finish()
			w.expectCompleted()
		})
	}
}

func TestHostTurn_BlockedTooLong(t *testing.T) {
	for name, block := range blockers() {
		run(t, name, 3, func(w *world) {
			os := &w.host("n2").system
			os.needsReboot = true
			w.at("n2 stop", func() { block(os, "held by process 7") })
			w.runOnHosts(patchHosts)
			w.expectRow("n2", model.StepFailed, "held by process 7")
			expect(w, "db is stopped", w.host("n2").stopped, false)
		})
	}
}

// Another host fails while this one waits with its instance stopped. The instance must be started again, because
// the quorum of db now depends on it.
func TestHostTurn_OtherHostFailsWhileBlocked(t *testing.T) {
	for name, block := range blockers() {
		run(t, name, 3, func(w *world) {
			n2 := w.host("n2")
			n2.system.needsReboot = true
			w.at("n2 stop", func() { block(&n2.system, "held by process 7") })
			w.beginOnHosts(patchHosts)
			w.awaitReason("held by process 7")
			w.host("n1").sick = true
			w.wait(5 * time.Second)
			block(&n2.system, "")
			w.wait(5 * time.Second)
			expect(w, "db is stopped", n2.stopped, false)
			expect(w, "reboots", w.hostsOf("reboot"), "")
			w.host("n1").sick = false
			w.finish()
			w.expectCompleted()
			expect(w, "reboots", w.hostsOf("reboot"), "n2")
		})
	}
}

func TestHostTurn_OtherHostFailsDuringLateDrain(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := w.host("n2")
		n2.system.harmless, n2.system.asksForReboot, n2.takes["drain@old"] = true, true, 10*time.Second
		w.at("n2 drain@old", func() { w.host("n1").sick = true })
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "db is not healthy on n1")
		w.expectStops("")
	})
}

// closeWindowSoon gives the run a window that closes within a minute, and a deadline that is longer.
func (w *world) closeWindowSoon() {
	now := time.Now().UTC()
	w.options.Window = now.Add(-time.Hour).Format("15:04") + "-" + now.Add(time.Minute).Format("15:04") + " UTC"
	w.options.Deadline = 5 * time.Minute
}

func TestHostTurn_WindowCloses(t *testing.T) {
	run(t, "during the turn", 3, func(w *world) {
		w.closeWindowSoon()
		w.host("n2").system.installTakes = 2 * time.Minute
		w.beginOnHosts(patchHosts)
		w.wait(4 * time.Minute)
		w.expectRow("n2", model.StepDone, "")
		w.expectStops("n2")
		expect(w, "phase", w.upgrade().Phase, model.PhaseRolling)
	})
	run(t, "before the claim", 3, func(w *world) {
		w.closeWindowSoon()
		w.host("n2").system.locked = "held by process 7"
		w.beginOnHosts(patchHosts)
		w.wait(70 * time.Second)
		w.host("n2").system.locked = ""
		w.wait(time.Minute)
		expect(w, "claims", w.hostsOf("[claimed]"), "")
		expect(w, "phase", w.upgrade().Phase, model.PhaseRolling)
	})
}

func TestHostTurn_MemberRemovedDuringItsTurn(t *testing.T) {
	lose := func(w *world, order model.HostRun) {
		n2 := w.host("n2")
		w.at("n2 stop", func() { n2.crash(24 * time.Hour) })
		w.beginOnHosts(order)
		w.wait(3 * w.options.Deadline)
		w.expectRow("n2", model.StepLeaving, "")
		w.expectStops("n2")
		w.must(fsm.OpMemberRemove, fsm.MemberRemove{ID: "n2"})
		w.finish()
	}
	run(t, "others wait", 3, func(w *world) {
		lose(w, rebootHosts)
		w.expectText("result", w.upgrade().Final, "n2: it was removed from the cluster in the step leaving")
		w.expectStops("n2")
		rows := rollout.HostRows(w.upgrade(), w.picture.Members, nil, "")
		w.must(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: w.upgrade().ID, By: "admin", Options: w.options, Members: rows})
		w.finish()
		w.expectCompleted()
		expect(w, "reboots", w.hostsOf("reboot"), "n1 n3")
	})
	run(t, "the only host", 3, func(w *world) {
		lose(w, model.HostRun{Reboot: model.RebootAlways, Only: []string{"n2"}})
		expect(w, "final state", w.upgrade().Final, "all of its hosts were removed from the cluster")
	})
}

func TestPatch_FixesOfInstalledPackages(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		for _, name := range []string{"n1", "n2"} {
			w.host(name).system.fixes = []model.Fixes{{Packages: []string{"libc6"}, CVEs: []string{"CVE-2026-0001"}}}
		}
		w.host("n1").system.installFails = "E: dpkg returned an error code"
		w.runOnHosts(patchHosts)
		up := w.upgrade()
		expect(w, "fixes of n2", len(up.Member("n2").Host.Fixes), 1)
		expect(w, "fixes of n1", len(up.Member("n1").Host.Fixes), 0)
	})
}

func TestRefresh_NotDuringTurn(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n2").system.installTakes = 6 * time.Minute
		for _, name := range []string{"n1", "n2"} {
			p := w.host(name).current
			go p.agent.WatchHost(p.life)
			synctest.Wait() // for its first look at the records
		}
		w.beginOnHosts(patchHosts)
		w.wait(5 * time.Minute)
		expect(w, "refreshes of n2", w.host("n2").system.refreshes, 0)
		expect(w, "n1 has refreshed", w.host("n1").system.refreshes > 0, true)
	})
}
