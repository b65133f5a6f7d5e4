package wiring_test

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

// crashAt kills the member's process at an event.
func (m *member) crashAt(event string) {
	m.at(m.name+" "+event, func() { m.crash(1500 * time.Millisecond) })
}

// expectUndrained checks that the undrain command ran after the host's last start, and that no journal is
// left.
func (m *member) expectUndrained() {
	m.t.Helper()
	m.wait(2 * time.Second)
	calls := slices.DeleteFunc(m.events(m.name), func(what string) bool { return what[0] == '[' })
	expect(m.world, "undrain is the last call", len(calls) > 0 && calls[len(calls)-1] == "undrain", true)
	files, _ := os.ReadDir(m.dir)
	expect(m.world, "files in the data directory", len(files), 0)
}

func TestCrash_DuringSuccessfulTurn(t *testing.T) {
	for _, at := range []string{"install", "check", "safe-to-stop", "[claimed]", "[draining]", "drain", "hand-over", "before [point]", "[point]",
		"[leaving]", "stop", "start:new", "before [probation]", "[probation]", "undrain", "before [done]", "[done]"} {
		run(t, at, 2, func(w *world) {
			w.build.Rollback = model.RollbackUntilLast
			w.host("n2").crashAt(at)
			w.roll()
			w.expectCompleted()
			w.expectStops("n1 n2")
			expect(w, "hand-overs", w.hostsOf("hand-over"), "n2")
			expect(w, "claims", w.hostsOf("[claimed]"), "n1 n2")
			w.host("n2").expectUndrained()
		})
	}
}

// The new version fails its probation. It would pass a second one, so a crash must not make the turn
// start over.
func TestCrash_DuringRevert(t *testing.T) {
	for _, at := range []string{"stop", "start:old", "undrain", "before [reverted]"} {
		run(t, at, 1, func(w *world) {
			n1 := w.host("n1")
			w.at("n1 [probation]", func() {
				n1.sick = true
				w.at("n1 stop", func() {
					if n1.sick = false; at == "stop" {
						n1.crash(time.Second)
					} else {
						n1.crashAt(at)
					}
				})
			})
			w.roll()
			w.expectRow("n1", model.StepReverted, "refused")
			w.expectStops("n1 n1")
			w.expectImages("old")
			w.expectBlame(true)
			n1.expectUndrained()
		})
	}
}

func TestCrash_FailedStart(t *testing.T) {
	for name, c := range map[string]struct {
		at      string
		resumes int // number of failing Resume calls, so that the turn resumes the switch before the monitor can
	}{
		"seen by the dead process": {"start:new", 0},
		"seen by the monitor":      {"stop", 0},
		"seen by the turn":         {"stop", 1},
	} {
		run(t, name, 1, func(w *world) {
			w.host("n1").fails = map[string]int{"start:new": always, "resume": c.resumes}
			w.host("n1").crashAt(c.at)
			w.roll()
			w.expectRow("n1", model.StepReverted, "start:new failed")
			w.expectStory("n1", "stop start:new stop start:old undrain [reverted]")
		})
	}
}

// The other host is unhealthy by then, which must not make the turn start over.
func TestCrash_RestartIsNotRepeated(t *testing.T) {
	for name, resumes := range map[string]int{"resumed by the monitor": 0, "resumed by the turn": 1} {
		run(t, name, 2, func(w *world) {
			w.host("n1").fails["resume"] = resumes
			w.at("n1 stop", func() {
				w.host("n1").crash(time.Second)
				w.host("n2").sick = true
			})
			w.beginRestart()
			w.wait(5 * time.Second)
			w.expectStory("n1", "[leaving] stop start:old [probation]")
		})
	}
}

func TestCrash_BeforeRevert(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		n1 := w.host("n1")
		w.at("n1 start:new", func() { n1.sick, n1.errs["Switch"] = true, os.ErrClosed })
		w.begin()
		w.wait(9 * time.Second)
		n1.crash(time.Second)
		n1.sick, n1.errs["Switch"] = false, nil
		w.finish()
		w.expectStory("n1", "stop start:new safe-to-stop stop start:old undrain [reverted]")
	})
}

func TestCrash_AfterFailedTurn(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.host("n1").fails["stop"] = 1
		w.host("n1").crashAt("[failed]")
		w.roll()
		w.host("n1").expectUndrained()
	})
}

func TestCrash_PeerBecomesUnhealthy(t *testing.T) {
	for at, want := range map[string]string{
		"[leaving]": "[leaving] [waiting] undrain",
		"stop":      "[leaving] stop start:new [probation]",
	} {
		run(t, at, 2, func(w *world) {
			w.at("n1 "+at, func() {
				w.host("n1").crash(time.Second)
				w.host("n2").sick = true
			})
			w.begin()
			w.wait(5 * time.Second)
			w.expectStory("n1", want)
		})
	}
}

func TestCrash_ProbationStartsOver(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.begin()
		w.until(func() bool { return w.hostsOf("[probation]") != "" })
		w.wait(time.Second)
		w.host("n1").crash(0)
		crashed := time.Now()
		w.finish()
		w.expectSpan("second probation", w.when("n1", "undrain").Sub(crashed), w.options.Probation)
	})
}
