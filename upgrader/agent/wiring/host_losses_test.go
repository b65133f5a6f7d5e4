package wiring_test

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// expectHold begins a patch, which must wait after n2 because of a loss.
func (w *world) expectHold(loss string) {
	w.options.Deadline = time.Hour
	w.beginOnHosts(patchHosts)
	w.wait(time.Minute)
	expect(w, "patched", w.hostsOf("patch"), "n2")
	w.expectText("wait", w.upgrade().Wait.Why, loss)
	w.expectText("wait", w.upgrade().Wait.Why, "theseus run resume u --ignore losses")
	if held := w.upgrade().Member(w.upgrade().Turn.Member).Host.Wait; held == nil || held.Cause != model.WaitLosses {
		w.t.Errorf("the waiting host has recorded %+v", held)
	}
}

// beginBake returns once n2 bakes.
func (w *world) beginBake(length string) {
	w.options.First = []string{"n2"}
	w.options.More = map[string]string{model.OptionFirst: "n2", model.OptionBake: length}
	w.beginOnHosts(patchHosts)
	w.until(func() bool { return w.upgrade().Bake != nil })
}

func (w *world) expectBakeWait(cause model.BakeCause) {
	w.t.Helper()
	w.wait(3 * time.Minute)
	if bake := w.upgrade().Bake; bake == nil || bake.Wait == nil || bake.Wait.Cause != cause {
		w.t.Fatalf("the bake is %+v, want a wait with the cause %s", bake, cause)
	}
}

func TestBake_StoppedTimer(t *testing.T) {
	for event, holds := range map[string]bool{"patch": true, "[probation]": false} {
		run(t, event, 3, func(w *world) {
			n2 := networkWorld(w)
			n2.system.units["backup.timer"] = wellUnit
			w.at("n2 "+event, func() { delete(n2.system.units, "backup.timer") })
			w.beginBake("1m")
			if holds {
				w.expectBakeWait(model.BakeLosses)
				w.must(fsm.OpUpgradeResume, fsm.UpgradeResume{ID: "u", Ignore: model.IgnoreLosses})
			}
			w.finish()
			w.expectCompleted()
		})
	}
}

func TestBake_WaitsForRebuild(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := networkWorld(w)
		w.beginBake("1m")
		n2.sick = true
		n2.alter = func(p *host.Probe) { p.Syncing = n2.sick }
		w.expectBakeWait(model.BakeDisturbed)
		n2.sick = false
		w.finish()
		w.expectCompleted()
	})
}

func TestBake_DeathsFarApart(t *testing.T) {
	for name, c := range map[string]struct {
		restarts []int // systemd's count, every six minutes
		fails    bool
	}{
		"one":                    {[]int{1, 1, 1}, false},
		"two":                    {[]int{1, 1, 2}, true},
		"a restart between them": {[]int{1, 0, 1}, true},
	} {
		run(t, name, 3, func(w *world) {
			n2 := networkWorld(w)
			n2.system.dbUnit = "db.service"
			w.beginBake("15m")
			for _, n := range c.restarts {
				n2.system.units["db.service"] = unit.Summary{Duty: unit.Always, Well: true, Restarts: n}
				w.wait(6 * time.Minute)
			}
			w.finish()
			if c.fails {
				w.expectRow("n2", model.StepFailed, "db.service has died 2 times")
			} else {
				w.expectCompleted()
			}
		})
	}
}

func TestBake_HelperErrorBlamesNothing(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := networkWorld(w)
		n2.system.dbUnit = "db.service"
		w.beginBake("1h")
		n2.errs["Links"] = errors.New("the helper has died")
		n2.system.units["db.service"] = unit.Summary{Duty: unit.Always, Well: true, Restarts: 2}
		w.expectBakeWait(model.BakeFault)
		delete(n2.errs, "Links")
		w.finish()
		w.expectRow("n2", model.StepFailed, "db.service has died 2 times")
	})
}

func TestPatch_CheckFailedBefore(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.host("n2").system.harmless = true
		failsCheck(w.host("n2"))
		w.runOnHosts(patchHosts)
		w.expectCompleted()
	})
}

func TestPatch_AddressMoves(t *testing.T) {
	const virtual = "192.0.2.100"
	for name, c := range map[string]struct {
		at      string
		holders []string
		damage  bool
	}{
		"with the drain":  {"drain@old", nil, false},
		"to another host": {"patch", []string{"n1"}, false},
		"to no host":      {"patch", nil, true},
		"on every host":   {"patch", []string{"n1", "n3"}, true},
	} {
		run(t, name, 3, func(w *world) {
			n2 := networkWorld(w)
			n2.system.late = true
			for _, address := range []string{"192.0.2.2", virtual} {
				n2.system.network[address] = condition.Part{Vital: true, Device: "eth0", Address: address}
			}
			for _, holder := range c.holders {
				w.host(holder).current.Handle("/host/addresses", func(context.Context, json.RawMessage) (any, error) {
					return []string{virtual}, nil
				})
			}
			w.at("n2 "+c.at, func() { delete(n2.system.network, virtual) })
			w.runOnHosts(patchHosts)
			expect(w, "completed", w.upgrade().Completed, !c.damage)
		})
	}
}

func TestCutOff_DeadRoutingDaemon(t *testing.T) {
	for _, event := range []string{"patch", "[probation]"} {
		run(t, event, 3, func(w *world) {
			n2 := networkWorld(w)
			w.options.Deadline = time.Hour
			n2.system.network[noDefault] = condition.Part{Learnt: true}
			n2.system.units["router.service"] = wellUnit
			w.at("n2 "+event, func() {
				n2.cutOffBy(noDefault)()
				n2.system.units["router.service"] = unit.Summary{Failed: true, Description: "router.service has failed"}
			})
			w.at("n2 reinstall", func() {
				n2.reconnect()
				n2.system.units["router.service"] = wellUnit
			})
			w.runOnHosts(patchHosts)
			w.expectUndo(model.Undone, "router.service has failed")
		})
	}
}
