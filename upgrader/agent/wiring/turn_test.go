package wiring_test

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

func TestTurn_Succeeds(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.leaders = []string{"n2"}
		w.roll()
		const before, after = "safe-to-stop [claimed] [draining] safe-to-stop drain ", "[leaving] stop start:new [probation] undrain [done]"
		w.expectStory("n1", "install check backup "+before+after)
		w.expectStory("n2", "install check "+before+"hand-over "+after)
		w.expectStory("n3", "install check "+before+after)
		w.expectStops("n1 n3 n2")
		expect(w, "the transcript names the restart", strings.Contains(strings.Join(w.upgrade().Transcript, "\n"), "n2: restarting\n"), true)
		w.expectCompleted()
		w.expectSpan("probation", w.when("n1", "undrain").Sub(w.when("n1", "[probation]")), w.options.Probation)
		expect(w, "n3 claims after n1 is done", w.when("n3", "[claimed]").After(w.when("n1", "[done]")), true)
		expect(w, "backup", w.upgrade().ServiceBackups[0], model.ServiceBackup{Service: "db", Member: "n1", Path: "/backups/db", Run: 1})
	})
}

func TestTurn_OptionalCommandsOmitted(t *testing.T) {
	for name, c := range map[string]struct {
		commands []string
		want     string
	}{
		"none":          {nil, "install [claimed] [draining] [leaving] stop start:new [probation] [done]"},
		"only undrain":  {[]string{"undrain"}, "[draining] [leaving] stop start:new [probation] undrain [done]"},
		"a lone leader": {[]string{"hand-over", "leader"}, "[draining] [leaving] stop start:new [probation] [done]"},
	} {
		run(t, name, 1, func(w *world) {
			w.build.Commands = c.commands
			w.roll()
			w.expectStory("n1", c.want)
			w.expectCompleted()
		})
	}
}

func TestTurn_CommandFails(t *testing.T) {
	for _, c := range []struct {
		call, host    string
		step          model.Step
		reason, story string
		blame         bool
	}{
		{"safe-to-stop", "n1", model.StepFailed, "db cannot spare this instance now: safe-to-stop failed", "", false},
		{"drain", "n1", model.StepFailed, "drain failed; db was not stopped", "drain undrain [failed]", false},
		{"hand-over", "n2", model.StepFailed, "hand-over failed; db was not stopped", "drain hand-over undrain [failed]", false},
		{"stop", "n1", model.StepFailed, "stop failed", "[leaving] stop-failed [failed] undrain", false},
		{"start:new", "n1", model.StepReverted, "start:new failed; the log of n1 ends with \"oops\"", "stop start:new stop start:old undrain [reverted]", true},
	} {
		run(t, c.call, 2, func(w *world) {
			w.host(c.host).fails[c.call] = always
			w.roll()
			w.wait(2 * time.Second)
			w.expectRow(c.host, c.step, c.reason)
			w.expectBlame(c.blame)
			expect(w, "image", w.host(c.host).image, "old")
			if c.story == "" {
				expect(w, "claims", w.hostsOf("[claimed]"), "")
			} else {
				w.expectStory(c.host, c.story)
			}
		})
	}
}

func TestTurn_SwitchRefused(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.host("n1").errs["Switch"] = model.Problemf(model.Refused, "a link was replaced")
		w.roll()
		expect(w, "reason", w.upgrade().Member("n1").Reason, "a link was replaced")
		w.expectStops("")
		w.expectBlame(false)
	})
}

func TestTurn_UndrainFailures(t *testing.T) {
	run(t, "is retried", 1, func(w *world) {
		w.host("n1").fails["undrain"] = 2
		w.roll()
		w.expectStory("n1", "[probation] undrain undrain undrain [done]")
	})
	run(t, "fails on both versions", 1, func(w *world) {
		w.host("n1").fails["undrain"] = always
		w.roll()
		w.expectRow("n1", model.StepFailed, "undrain failed; the revert to 1.0.0 failed too: undrain failed")
		w.expectImages("old")
		w.expectBlame(false)
	})
	run(t, "fails after drain has", 1, func(w *world) {
		w.host("n1").fails = map[string]int{"drain": 1, "undrain": 1}
		w.roll()
		w.wait(2 * time.Second)
		w.expectRow("n1", model.StepFailed, "db was not stopped, and is still drained: undrain failed")
		w.expectStory("n1", "drain undrain [failed] undrain")
	})
}

func TestTurn_SlowStart(t *testing.T) {
	for name, c := range map[string]struct {
		healthWait string
		step       model.Step
		reason     string
	}{
		"within healthWait": {"10s", model.StepDone, ""},
		"after the timeout": {"", model.StepReverted, "not healthy within 5s"},
	} {
		run(t, name, 1, func(w *world) {
			if c.healthWait != "" {
				w.options.More = map[string]string{model.OptionHealthWait: c.healthWait}
			}
			w.host("n1").startSlowly("new", 7*time.Second)
			w.roll()
			w.expectRow("n1", c.step, c.reason)
		})
	}
}

// startSlowly makes an image unhealthy for a time after its next start.
func (m *member) startSlowly(image string, d time.Duration) {
	m.at(m.name+" start:"+image, func() {
		ready := time.Now().Add(d)
		m.alterOn(image, func(p *host.Probe) {
			if time.Now().Before(ready) {
				p.Reason = "loading"
			}
		})
	})
}

func TestTurn_RecordsWaitReason(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.host("n2").startSlowly("new", 4500*time.Millisecond)
		w.begin()
		w.until(func() bool { return w.upgrade().Wait.Why == "n2 waits up to 5s for db to become healthy: loading" })
		w.finish()
		w.expectCompleted()
	})
}

func TestTurn_FailsIfServiceReleased(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.at("n1 [leaving]", func() { w.host("n1").released = true })
		w.roll()
		w.expectRow("n1", model.StepFailed, "db was released on its host")
		w.expectStops("")
	})
}

func TestTurn_FailsAfterDeadline(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.host("n1").takes["drain"] = time.Hour
		w.roll()
		w.wait(2 * time.Second)
		w.expectStory("n1", "drain [failed] undrain")
	})
}

func TestTurn_NoQuorum(t *testing.T) {
	for name, c := range map[string]struct {
		failures int
		offline  string // the events without a quorum
		step     model.Step
	}{
		"good version": {0, "[leaving] stop start:new", model.StepDone},
		"bad version":  {always, "[leaving] stop start:new stop start:old undrain", model.StepReverted},
	} {
		run(t, name, 1, func(w *world) {
			w.host("n1").fails["healthy:new"] = c.failures
			w.at("n1 stop", func() { w.noQuorum = true })
			w.begin()
			w.wait(15 * time.Second)
			w.expectStory("n1", c.offline)
			w.noQuorum = false
			w.finish()
			expect(w, "step", w.upgrade().Member("n1").Step, c.step)
			expect(w, "starts of the new version", w.hostsOf("start:new"), "n1")
		})
	}
}

func TestTurn_ProbationWaitsForInstanceReport(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.at("n1 start:new", func() { w.host("n1").unreported = true })
		w.begin()
		w.until(func() bool { return w.host("n1").unreported })
		w.wait(10 * time.Millisecond)
		w.expectStory("n1", "stop start:new")
		w.host("n1").unreported = false
		w.finish()
		w.expectCompleted()
	})
}
