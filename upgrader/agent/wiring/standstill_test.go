package wiring_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// soakWithPatience begins a soak of a minute, in which all instances may fail for 20 seconds.
func (w *world) soakWithPatience() {
	w.t.Helper()
	w.options.More = map[string]string{model.OptionHealthWait: "20s"}
	w.soak(time.Minute)
}

// setSick makes the instances of three hosts fail their probes, or pass them.
func (w *world) setSick(sick bool) {
	for _, name := range []string{"n1", "n2", "n3"} {
		w.host(name).sick = sick
	}
}

// blip takes the database of three hosts away for a time, and waits for their recovery.
func (w *world) blip(d time.Duration) {
	w.setSick(true)
	w.wait(d)
	w.setSick(false)
	w.wait(3 * time.Second)
}

func TestStandstill_BlipIsNoEvidence(t *testing.T) {
	for d := time.Second; d <= 12*time.Second; d += 500 * time.Millisecond {
		run(t, d.String(), 3, func(w *world) {
			w.soakWithPatience()
			w.blip(d)
			w.finish()
			w.expectCompleted()
			w.expectBlame(false)
		})
	}
}

func TestStandstill_ClockStands(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.soakWithPatience()
		began := time.Now()
		w.blip(15 * time.Second)
		w.until(func() bool { return w.upgrade().Completed })
		if took := time.Since(began); took < 70*time.Second {
			t.Errorf("a soak of a minute with a standstill of 15 s has taken %s", took)
		}
		transcript := fmt.Sprint(w.upgrade().Transcript)
		w.expectText("transcript", transcript, "all instances of db fail their probes, and none has died: the upgrade waits up to 20s")
		w.expectText("transcript", transcript, "every instance is healthy again")
	})
}

func TestStandstill_InstancesRecoverOneByOne(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.soakWithPatience()
		w.setSick(true)
		for _, name := range []string{"n1", "n2", "n3"} {
			w.wait(5 * time.Second)
			w.host(name).sick = false
		}
		w.finish()
		w.expectCompleted()
	})
}

// The earlier leader has seen all instances fail, and this one sees only the last of them.
func TestStandstill_NextLeaderContinues(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.options.More = map[string]string{model.OptionHealthWait: "20s"}
		w.soak(10 * time.Minute)
		w.host("n3").sick = true
		w.must(fsm.OpUpgradeSoak, fsm.UpgradeSoak{ID: "u", Run: 1, Stood: 5 * time.Second, Standing: true})
		w.wait(10 * time.Second)
		w.host("n3").sick = false
		w.wait(3 * time.Second)
		expect(w, "phase", w.upgrade().Phase, model.PhaseFinished)
		expect(w, "standing", w.upgrade().Standing, false)
	})
}

func TestStandstill_Fails(t *testing.T) {
	const usedUp = "it has failed with all other instances, for 20s in all: refused"
	for name, c := range map[string]struct {
		play   func(*world)
		reason string
	}{
		"they never recover": {func(w *world) { w.setSick(true) }, usedUp},
		"the sum is too large": {func(w *world) {
			w.blip(14 * time.Second)
			expect(w, "phase", w.upgrade().Phase, model.PhaseFinished)
			w.blip(14 * time.Second)
		}, usedUp},
		"one stays healthy": {func(w *world) {
			w.host("n2").sick, w.host("n3").sick = true, true
		}, "during the soak: refused"},
		"one dies": {func(w *world) {
			w.setSick(true)
			w.wait(6 * time.Second)
			w.host("n2").alterOn("new", func(p *host.Probe) { p.Restarts = 1 })
		}, "it has died"},
	} {
		run(t, name, 3, func(w *world) {
			w.soakWithPatience()
			c.play(w)
			w.until(func() bool { return w.upgrade().Completed || w.upgrade().Phase != model.PhaseFinished })
			w.expectText("transcript", fmt.Sprint(w.upgrade().Transcript), c.reason)
		})
	}
}
