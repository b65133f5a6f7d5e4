package wiring_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/model"
)

// fakeLoader is the boot loader of a host that runs kernel 6.1.
type fakeLoader struct {
	offers       bool // kernel 6.2 is installed, and is not the default yet
	ignoresPin   bool
	harms        bool // the host is unhealthy on the new kernel
	panics       bool
	fails        map[boot.Step]string
	stage        boot.Stage
	armed, timer bool
}

func (l *fakeLoader) describe(n *host.Needs) {
	if !l.offers {
		return
	}
	n.Boot.Kernel = "6.1"
	n.Trial = host.Trial{Status: boot.Status{Stage: l.stage, Fallback: "6.1", Candidate: "6.2"}, Wanted: l.stage != boot.Failed}
	switch l.stage {
	case boot.OnTrial:
		n.Boot.Kernel = "6.2"
	case boot.Unpinned, boot.Untried:
		n.Reboot = model.NeedYes
	}
}

func (l *fakeLoader) harm() string {
	if l.harms && l.stage == boot.OnTrial {
		return "no GPU"
	}
	return ""
}

func (l *fakeLoader) start() {
	switch {
	case l.stage == boot.Unpinned:
		l.offers = false
	case l.armed && !l.panics, l.ignoresPin:
		l.stage = boot.OnTrial
	case l.armed || l.stage == boot.OnTrial:
		l.stage = boot.Failed
	}
	l.armed = false
	l.timer = l.stage == boot.OnTrial
}

func (s fakeSystem) AwaitsContact() bool {
	defer s.lock()()
	return s.system.loader.timer
}

func (s fakeSystem) Trial(_ context.Context, step boot.Step) (host.Result, error) {
	defer s.lock()()
	l := &s.system.loader
	if l.fails[step] != "" || s.life.Err() != nil {
		return host.Result{Failure: l.fails[step]}, s.life.Err()
	}
	switch step {
	case boot.StepPin:
		l.stage = boot.Untried
	case boot.StepArm:
		l.armed = l.stage == boot.Untried
	case boot.StepDisarm:
		l.timer = false
	case boot.StepAccept:
		l.offers = l.offers && l.stage != boot.OnTrial
	case boot.StepSettle:
		l.armed = false
	}
	return host.Result{}, s.note(string(step))
}

func (w *world) withNewKernel(name string) *fakeLoader {
	l := &w.host(name).system.loader
	l.offers = true
	return l
}

func TestTrial_GoodKernel(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.withNewKernel("n2")
		w.runOnHosts(patchHosts)
		w.expectCompleted()
		w.expectStory("n2", "pin check@old drain@old [leaving] safe-to-stop@old stop patch arm reboot "+
			"start [probation] undrain@old accept [done]")
	})
}

func (w *world) expectFallback(name, failedKernel string, result model.UndoResult) {
	w.t.Helper()
	undo := w.upgrade().Member(name).Host.Undo
	expect(w, "failed kernel", undo.FailedKernel, failedKernel)
	expect(w, "result of the undo", undo.Result, result)
	expect(w, "accepted", w.hostsOf("accept"), "")
}

func TestTrial_Panic(t *testing.T) {
	for _, order := range []model.HostRun{patchHosts, rebootHosts} {
		run(t, order.Noun(), 3, func(w *world) {
			w.withNewKernel("n2").panics = true
			w.runOnHosts(order)
			w.expectRow("n2", model.StepFailed, "kernel 6.2 failed its trial boot")
			w.expectStory("n2", "arm reboot start undrain@old [failed]")
			w.expectFallback("n2", "6.2", model.Undone)
		})
	}
}

func TestTrial_UnhealthyOnNewKernel(t *testing.T) {
	for _, result := range []model.UndoResult{model.Undone, model.UndoFailed} {
		run(t, string(result), 3, func(w *world) {
			l := w.withNewKernel("n2")
			l.ignoresPin = result == model.UndoFailed
			l.harms = true
			w.runOnHosts(rebootHosts)
			expect(w, "reboots", w.hostsOf("reboot"), "n2 n2")
			w.expectFallback("n2", "6.2", result)
		})
	}
}

func TestTrial_PowerCut(t *testing.T) {
	for event, passes := range map[string]bool{"pin": true, "stop": true, "arm": true, "accept": true,
		"start": false, "[probation]": false, "undrain@old": false} {
		run(t, event, 3, func(w *world) {
			l, n2 := w.withNewKernel("n2"), w.host("n2")
			w.at("n2 "+event, func() {
				n2.system.boot++
				l.start()
				n2.crash(5 * time.Second)
			})
			w.runOnHosts(rebootHosts)
			expect(w, "completed", w.upgrade().Completed, passes)
			expect(w, "the new kernel is the default", !l.offers, passes)
			if !passes {
				w.expectFallback("n2", "6.2", model.Undone)
			}
		})
	}
}

func TestTrial_NoFallback(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.withNewKernel("n2").fails = map[boot.Step]string{boot.StepPlan: "lvm"}
		w.runOnHosts(patchHosts)
		w.expectCompleted()
		expect(w, "reason", w.upgrade().Member("n2").Host.Undo.NoFallback, "lvm")
		expect(w, "pins", w.hostsOf("pin"), "")
	})
}

func TestTrial_NotRebootedWithoutPlannedFallback(t *testing.T) {
	for _, step := range []boot.Step{boot.StepPin, boot.StepArm, "vanished"} {
		run(t, string(step), 3, func(w *world) {
			l := w.withNewKernel("n2")
			l.fails = map[boot.Step]string{step: "cannot " + string(step)}
			if step == "vanished" {
				w.at("n2 patch", func() { l.stage = boot.Unpinned })
			}
			w.runOnHosts(patchHosts)
			w.expectRow("n2", model.StepFailed, string(step))
			expect(w, "reboots", w.hostsOf("reboot"), "")
		})
	}
}

func TestTrial_WithdrawnWithoutReboot(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		l, n2 := w.withNewKernel("n2"), w.host("n2")
		n2.system.ignoresReboot = true
		go n2.current.agent.WatchHost(n2.current.life)
		synctest.Wait() // for its first look at the records, which the test writes without the lock
		w.runOnHosts(rebootHosts)
		w.until(func() bool { return !l.armed })
		w.expectFallback("n2", "", "")
	})
}

func TestTrial_ContactStopsTimer(t *testing.T) {
	for name, hosts := range map[string]int{"sole member": 1, "no quorum": 3} {
		run(t, name, hosts, func(w *world) {
			n1 := w.host("n1")
			n1.system.loader.timer = true
			n1.silent = hosts > 1
			w.noQuorum = hosts > 1
			go n1.current.agent.WatchHost(n1.current.life)
			synctest.Wait() // for its first look at the records, which the test writes without the lock
			w.wait(time.Minute)
			expect(w, "the timer runs", n1.system.loader.timer, hosts > 1)
			n1.silent = false
			w.until(func() bool { return !n1.system.loader.timer })
		})
	}
}

func TestTrial_Unplanned(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n2").system.alter = func(n *host.Needs) error {
			n.Trial.Allowed = true
			n.Boot.Kernel = "6.1"
			return nil
		}
		w.at("n2 patch", func() { w.withNewKernel("n2").panics = true })
		w.runOnHosts(patchHosts)
		w.expectFallback("n2", "6.2", model.Undone)
		expect(w, "fallback", w.upgrade().Member("n2").Host.Undo.Fallback, "6.1")
	})
}
