package wiring_test

import (
	"context"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func (s fakeSystem) Shield(_ context.Context, _ string, services []string) error {
	defer s.lock()()
	if wanted := len(services) > 0; s.life.Err() == nil && wanted != s.system.shielded {
		s.system.shielded = wanted
		return s.note(map[bool]string{true: "shield", false: "unshield"}[wanted])
	}
	return s.life.Err()
}

func (s fakeSystem) RestartPostponed(context.Context, string) (host.Result, error) {
	defer s.lock()()
	s.system.postponed = nil
	return host.Result{}, s.note("restart-postponed")
}

// lateWorld lets db run during the installation on every host, and returns n2, which goes first.
func lateWorld(w *world) *member {
	for _, m := range w.members {
		m.system.late = true
	}
	return w.host("n2")
}

func (w *world) expectPattern(name, pattern string) {
	w.t.Helper()
	story := strings.ReplaceAll(strings.Join(w.events(name), " "), "@old", "")
	if !regexp.MustCompile(pattern).MatchString(story) {
		w.t.Errorf("%s has %q, want %q", name, story, pattern)
	}
}

func TestLateStop_Order(t *testing.T) {
	for want, arrange := range map[string]func(*member){
		"stop start":                   func(*member) {},
		"stop reboot":                  func(m *member) { m.system.needsReboot = true },
		"stop restart-postponed start": func(m *member) { m.system.postponed = []string{"tunnel.service"} },
		"stop unshield .*start":        func(m *member) { m.system.needsStop = true },
		"hand-over stop start":         func(m *member) { m.at("n2 patch", func() { m.leaders = []string{"n2"} }) },
	} {
		run(t, want, 3, func(w *world) {
			arrange(lateWorld(w))
			w.runOnHosts(patchHosts)
			w.expectCompleted()
			w.expectPattern("n2", `drain .leaving. (safe-to-stop )?shield patch safe-to-stop `+want)
		})
	}
}

func TestLateStop_Guards(t *testing.T) {
	for name, g := range guards {
		for _, pathName := range []string{"patch", "planned-reboot"} {
			if !g.applies(pathName) {
				continue
			}
			run(t, name+"/"+pathName, 3, func(w *world) {
				lateWorld(w)
				n2 := guardedWorld(w)
				if g.at == "" {
					g.fault(n2)
				} else {
					w.at("n2 "+strings.Replace(g.at, "drain", "drain@old", 1), func() { g.fault(n2) })
				}
				paths[pathName](w)
				w.wait(45 * time.Second)
				w.expectStops(g.stops)
				w.expectText("message", w.told(), g.says)
			})
		}
	}
}

func TestLateStop_ClosedGateKeepsItRunning(t *testing.T) {
	for name, fault := range map[string]func(*member){
		"safe-to-stop":            refusesStop,
		"sick peer":               sickPeer,
		"and its own probe fails": func(m *member) { m.sick, m.host("n3").sick = true, true },
	} {
		run(t, name, 3, func(w *world) {
			n2 := lateWorld(w)
			w.at("n2 patch", func() { fault(n2) })
			w.beginOnHosts(patchHosts)
			w.awaitReason("n2 waits up to 30s for the other hosts")
			w.expectStops("")
			expect(w, "stage", w.upgrade().Member("n2").Host.Stage, model.HostAwaitingStop)
			n2.sick, w.host("n3").sick = false, false
			clear(n2.fails)
			w.finish()
			w.expectCompleted()
		})
	}
}

func TestLateStop_DeadlineBlamesNothing(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := lateWorld(w)
		n2.system.keeps = true
		w.at("n2 patch", func() { sickPeer(n2) })
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "db is not healthy on n3")
		expect(w, "suspects", len(w.upgrade().Member("n2").Host.Blame.Packages), 0)
		w.expectStops("")
	})
}

func TestLateStop_DeathBlamesNothing(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := lateWorld(w)
		w.at("n2 patch", func() { n2.stopped, w.host("n3").sick = true, true })
		w.at("n2 start", func() { w.host("n3").sick = false }) // its quorum needs n2
		w.runOnHosts(patchHosts)
		w.expectCompleted()
		w.expectText("result", w.upgrade().Final, "db died during the installation")
		w.expectPattern("n1", "stop patch start")
	})
}

func TestLateStop_SecondFailureCounts(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		lateWorld(w).system.installFails = "E: dpkg returned an error code"
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "E: dpkg returned an error code")
		w.expectPattern("n2", "stop unshield start")
	})
}

func TestLateStop_Killed(t *testing.T) {
	for _, at := range []string{"shield", "patch", "stop", "unshield", "start"} {
		run(t, at, 3, func(w *world) {
			n2 := lateWorld(w)
			n2.system.needsStop = at == "unshield"
			w.at("n2 "+at, func() { n2.crash(5 * time.Second) })
			w.runOnHosts(patchHosts)
			w.expectCompleted()
			w.expectPattern("n2", `shield (safe-to-stop )*patch .* stop .*start .*undrain`)
		})
	}
}

func TestLateStop_GiveUpLiftsShield(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := lateWorld(w)
		n2.watchesHost = true
		n2.system.installTakes = time.Hour
		w.at("n2 patch", func() {
			n2.crash(20 * time.Second)
			w.must(fsm.OpHostGiveUp, fsm.HostRef{Member: "n2"})
		})
		w.beginOnHosts(patchHosts)
		w.wait(time.Minute)
		w.expectPattern("n2", "patch .*unshield")
		w.expectStops("")
	})
}

func TestLateStop_CutOffUndoesBehindClosedGate(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		lateWorld(w)
		n2 := networkWorld(w)
		w.at("n2 patch", func() {
			n2.cutOffBy(noDefault)()
			refusesStop(n2)
		})
		w.at("n2 reinstall", func() {
			expect(w, "db runs behind a shield", !n2.stopped && n2.system.shielded, true)
			n2.reconnect()
			clear(n2.fails)
		})
		w.runOnHosts(patchHosts)
		w.expectUndo(model.Undone, noDefault)
	})
}
