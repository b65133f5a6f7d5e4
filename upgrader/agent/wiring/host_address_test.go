package wiring_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

const (
	keepalived = "keepalived.service"
	virtual    = "192.0.2.100"
	onTwoHosts = "the floating address 192.0.2.100 is on n1 and n2 at once"
)

// additional is Condition.Additional.
func (os *operatingSystem) additional() []condition.DeviceAddress {
	switch {
	case os.holds == nil:
		return nil
	case os.holds():
		return []condition.DeviceAddress{{Address: virtual, Device: "eth0"}}
	}
	return []condition.DeviceAddress{}
}

// heldAddresses answers in the place of the machine that runs the test.
func (p *process) heldAddresses(context.Context, struct{}) (held []string, err error) {
	defer p.lock()()
	p.system.askedForAddresses++
	for _, one := range p.system.additional() {
		held = append(held, one.Address)
	}
	return held, nil
}

func yes() bool { return true }
func no() bool  { return false }

// addressWorld gives n1 the floating address, and each host a keepalived that the patch restarts. It returns n2, which goes first.
func addressWorld(w *world) *operatingSystem {
	w.offer([]model.PackageChange{{Name: "keepalived", From: "1", To: "2"}, {Name: "jq", From: "1", To: "2"}})
	for _, m := range w.members {
		os := &m.system
		os.keeps = true
		os.holds = no
		os.links = host.Links{Daemons: map[string]host.Link{keepalived: {Own: []string{"keepalived"}, Runs: true}}}
		running := unit.Summary{Duty: unit.Always, Well: true, Active: true, MainPID: 1}
		os.units = map[string]unit.Summary{keepalived: running}
		running.MainPID++
		os.alter = func(*host.Needs) error {
			if os.installed {
				os.units[keepalived] = running
			}
			return nil
		}
	}
	w.host("n1").system.holds = yes
	return &w.host("n2").system
}

// takesAddress lets n2 take the address some time after its undrain, and keep it for a while or until keepalived has gone back.
func (w *world) takesAddress(after, lasts time.Duration) {
	os := &w.host("n2").system
	w.at("n2 undrain@old", func() {
		undrained := time.Now()
		os.holds = func() bool {
			since := time.Since(undrained)
			return since >= after && since < after+lasts && !os.reverted["keepalived"]
		}
	})
}

func TestSharedAddress_FailsTurn(t *testing.T) {
	for name, arrange := range map[string]func(*world){
		"all answer": func(*world) {},
		"a bystander is down": func(w *world) {
			w.options.Exclude = []string{"n4"}
			w.host("n4").crash(24 * time.Hour)
		},
	} {
		run(t, name, 5, func(w *world) {
			addressWorld(w)
			arrange(w)
			w.takesAddress(4*time.Second, time.Hour)
			w.runOnHosts(patchHosts)
			if w.upgrade().Member("n2").Step != model.StepFailed {
				w.t.Fatal("the turn of n2 has not failed")
			}
			w.expectUndo(model.Undone, onTwoHosts)
			w.expectSuspects("keepalived", "keepalived")
		})
	}
}

func TestSharedAddress_Harmless(t *testing.T) {
	for name, arrange := range map[string]func(*world, *operatingSystem){
		"takeover":      func(w *world, _ *operatingSystem) { w.takesAddress(9*time.Second, 5*time.Second) },
		"shared before": func(_ *world, n2 *operatingSystem) { n2.holds = yes },
		"others shared it before": func(w *world, _ *operatingSystem) {
			w.host("n3").system.holds = yes
			w.takesAddress(0, time.Hour)
		},
		"ignored": func(w *world, n2 *operatingSystem) {
			n2.ignore = []string{virtual}
			w.takesAddress(0, time.Hour)
		},
		"moved": func(w *world, n2 *operatingSystem) {
			w.host("n1").system.holds = func() bool { return !n2.holds() }
			w.takesAddress(0, time.Hour)
		},
		"earlier root helper": func(w *world, n2 *operatingSystem) {
			n2.holds = nil
			w.takesAddress(0, time.Hour)
		},
		"holder was silent": func(w *world, n2 *operatingSystem) {
			n2.holds = yes
			w.options.Exclude = []string{"n1"}
			w.host("n1").silent = true
			w.at("n2 patch", func() { w.host("n1").silent = false })
		},
	} {
		run(t, name, 5, func(w *world) {
			arrange(w, addressWorld(w))
			w.runOnHosts(patchHosts)
			w.expectCompleted()
		})
	}
}

// watched returns the hosts whose turns went on for some seconds after their undrains.
func (w *world) watched() (names []string) {
	undrained := map[string]time.Time{}
	for _, e := range w.story {
		if e.what == "undrain@old" {
			undrained[e.host] = e.at
		}
		if e.what == "[done]" && e.at.Sub(undrained[e.host]) >= 5*time.Second {
			names = append(names, e.host)
		}
	}
	return names
}

func TestSharedAddress_WhoIsWatched(t *testing.T) {
	for name, c := range map[string]struct {
		order    model.HostRun
		restarts bool
		want     []string
	}{
		"patch":         {patchHosts, true, []string{"n2"}},
		"not restarted": {patchHosts, false, nil},
		"reboot":        {rebootHosts, true, nil},
	} {
		run(t, name, 3, func(w *world) {
			if n2 := addressWorld(w); !c.restarts {
				n2.alter = nil
			}
			w.runOnHosts(c.order)
			w.expectCompleted()
			expect(w, "watched", fmt.Sprint(w.watched()), fmt.Sprint(c.want))
		})
	}
}

func TestSharedAddress_OtherHostsAskNobody(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		for _, m := range w.members {
			m.system.holds = no
		}
		w.runOnHosts(patchHosts)
		w.expectCompleted()
		expect(w, "asked", slices.ContainsFunc(w.members, func(m *member) bool { return m.system.askedForAddresses > 0 }), false)
	})
}

func TestSharedAddress_HoldsLaterTurns(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := addressWorld(w)
		w.options.Deadline = time.Hour
		w.at("n2 [done]", func() { n2.holds = yes })
		w.beginOnHosts(patchHosts)
		w.wait(time.Minute)
		expect(w, "patched", w.hostsOf("patch"), "n2")
		w.expectText("wait", w.upgrade().Wait.Why, onTwoHosts)
		n2.holds = no
		w.finish()
		w.expectCompleted()
	})
}

func TestSharedAddress_InBake(t *testing.T) {
	for name, c := range map[string]struct {
		before, after func(*operatingSystem)
		want          turn.BakeHealth
	}{
		"fault":         {want: turn.BakeHealth{Faults: onTwoHosts, Units: []string{keepalived}}},
		"shared before": {before: func(n2 *operatingSystem) { n2.holds = yes }},
		"after a boot": {after: func(n2 *operatingSystem) { n2.boot++ },
			want: turn.BakeHealth{Unsure: onTwoHosts, Crashes: []string{"0"}}},
	} {
		run(t, name, 3, func(w *world) {
			n2 := addressWorld(w)
			w.beginOnHosts(patchHosts)
			w.must(fsm.OpUpgradePause, fsm.UpgradePause{ID: "u"})
			healthAfter := func(change func(*operatingSystem)) string {
				if change != nil {
					change(n2)
				}
				w.publish()
				h, err := w.host("n2").current.agent.Baselines.Health(w.t.Context(), "u")
				expect(w, "error", err, nil)
				return fmt.Sprintf("%+v", h)
			}
			healthAfter(c.before)
			n2.holds = yes
			expect(w, "health", healthAfter(c.after), fmt.Sprintf("%+v", c.want))
		})
	}
}

func TestSharedAddress_BetweenRuns(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := addressWorld(w)
		n1 := w.host("n1")
		n1.watchesHost = true
		n1.crash(0)
		everRecorded := false
		recordedAfter := func(d time.Duration) (shared string) {
			for range d / time.Second {
				w.wait(time.Second)
				state, err := fsm.Find(w, (*fsm.View).PatchState, "n1")
				expect(w, "error", err, nil)
				if state != nil {
					shared = fmt.Sprint(state.Shared)
					everRecorded = everRecorded || len(state.Shared) > 0
				}
			}
			return shared
		}
		n2.holds = func() bool { return n2.askedForAddresses == 1 }
		recordedAfter(time.Minute)
		expect(w, "a takeover was recorded", everRecorded, false)

		n2.holds = yes
		expect(w, "two holders", recordedAfter(time.Minute), "["+onTwoHosts+"]")
		expect(w, "the host's answer", len(w.statuses()["n1"].Shared), 1)
		n1.crash(0)
		expect(w, "after a restart", recordedAfter(8*time.Second), "["+onTwoHosts+"]")
		n2.holds = no
		expect(w, "after the repair", recordedAfter(20*time.Second), "[]")
	})
}
