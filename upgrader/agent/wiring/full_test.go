package wiring_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// fillers make db on n2 say that it is full while a condition holds. The host's own test then fails too.
var fillers = map[string]func(w *world, while func() bool){
	"to the probe": func(w *world, while func() bool) {
		w.failOwnTest("n2", while)
		w.host("n2").alter = func(p *host.Probe) {
			if p.Reason == "" && while() {
				p.Reason = "too many clients"
				p.Full = true
			}
		}
	},
	"to a client check": func(w *world, while func() bool) {
		w.failOwnTest("n2", while)
		w.failLogin("n2", manifest.CheckUnreached, while)
		w.host("n2").login.alter = func(r *manifest.CheckReport) { r.Checks[0].Full = while() }
	},
}

func TestFull_StopsClockOfBake(t *testing.T) {
	for name, fill := range fillers {
		run(t, name, 3, func(w *world) {
			full := false
			fill(w, func() bool { return full })
			w.beginBake("1m")
			full = true
			w.expectBakeWait(model.BakeDisturbed)
			w.expectText("wait", w.upgrade().Bake.Wait.Why, "full")
			full = false
			w.finish()
			w.expectCompleted()
		})
	}
}

func TestFull_BlamesNoUpdateInTurn(t *testing.T) {
	for name, fill := range fillers {
		run(t, name, 3, func(w *world) {
			w.host("n2").system.keeps = true
			w.options.More = map[string]string{model.OptionHealthWait: "1m"}
			fill(w, w.between("n2", "patch", ""))
			w.runOnHosts(patchHosts)
			w.expectRow("n2", model.StepFailed, "changed packages")
			blame := w.upgrade().Member("n2").Host.Blame
			expect(w, "blamed packages", len(blame.Packages), 0)
			w.expectText("blame", blame.Why, "db was full")
			expect(w, "undone", w.hostsOf("reinstall"), "")
		})
	}
}

func TestFull_BeforeTurnKeepsCheck(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		patched := w.between("n2", "patch", "")
		full := false
		w.alterChecks("n2", func(r *manifest.CheckReport) {
			switch {
			case patched():
				r.Checks[0].Result = manifest.CheckFailed
			case full:
				r.Checks[0].Result = manifest.CheckUnreached
				r.Checks[0].Full = true
			}
		})
		w.wait(time.Minute)
		full = true
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "the login at n2 fails")
	})
}

// After the patch the server admits only two requests in each run of the checks.
func TestClients_PassesAddUp(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		patched := w.between("n2", "patch", "")
		w.failLogin("n2", manifest.CheckFailed, never)
		w.host("n2").login.pages = func(s manifest.CheckSelection) (checks manifest.CheckList) {
			for i := range 6 {
				c := manifest.ClientCheck{Step: "the page", Target: fmt.Sprint(i), Result: manifest.CheckPassed}
				if patched() && len(checks) >= 2 {
					c.Result = manifest.CheckUnreached
				}
				if s.Includes(c) {
					checks = append(checks, c)
				}
			}
			return checks
		}
		w.beginBake("1m")
		w.finish()
		w.expectCompleted()
	})
}

func TestClients_PresumedCheck(t *testing.T) {
	for name, variedEarlier := range map[string]bool{"always passed": false, "failed outside a run": true} {
		run(t, name, 3, func(w *world) {
			early, patched := variedEarlier, w.between("n2", "patch", "")
			w.failLogin("n2", manifest.CheckUnreached, func() bool { return early || patched() })
			w.host("n2").login.alter = func(r *manifest.CheckReport) { r.Checks[0].Presumed = true }
			w.wait(time.Minute)
			early = false
			w.runOnHosts(patchHosts)
			expect(w, "completed", w.upgrade().Completed, variedEarlier)
		})
	}
}

func TestBake_QuietAfterFirstHour(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := w.host("n2")
		probes, broken := 0, false
		n2.alter = func(*host.Probe) { probes++ }
		w.failLogin("n2", manifest.CheckFailed, func() bool { return broken })
		inNext := func(d time.Duration) (nowProbes, logins int) {
			probes = 0
			n2.login.tries = 0
			for range d / (15 * time.Minute) {
				w.wait(15 * time.Minute)
			}
			return probes, n2.login.tries
		}
		w.wait(time.Minute)
		idle, _ := inNext(45 * time.Minute)
		w.beginBake("125m")
		earlyProbes, earlyLogins := inNext(45 * time.Minute)
		w.wait(20 * time.Minute)
		lateProbes, lateLogins := inNext(45 * time.Minute)
		if 10*lateLogins > earlyLogins || 10*(lateProbes-idle) > earlyProbes-idle {
			w.t.Errorf("%d logins and %d probes early, %d and %d late; idle %d", earlyLogins, earlyProbes, lateLogins, lateProbes, idle)
		}
		w.until(func() bool { return w.upgrade().Bake.Passed > 110*time.Minute })
		broken = true
		w.until(func() bool { return w.upgrade().Phase != model.PhaseRolling || w.upgrade().Bake.Over })
		w.expectText("transcript", strings.Join(w.upgrade().Transcript, "\n"), "the login at n2 fails")
		expect(w, "patched hosts", w.hostsOf("patch"), "n2")
	})
}
