package wiring_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

// soak upgrades all hosts, and returns at the start of the soak.
func (w *world) soak(d time.Duration) {
	w.t.Helper()
	w.options.Soak = d
	w.begin()
	w.until(func() bool { return w.upgrade().Phase == model.PhaseFinished })
}

func rebooting(p *host.Probe) { p.Reason, p.Starting = "booting", true }

func TestRecheck_FaultDuringSoakFailsUpgrade(t *testing.T) {
	for name, c := range map[string]struct {
		alter  func(*host.Probe)
		reason string
	}{
		"unhealthy":      {func(p *host.Probe) { p.Reason = "refused" }, "db became unhealthy during the soak: refused; the log of n2 ends with \"oops\""},
		"died":           {func(p *host.Probe) { p.Restarts = 1 }, "it has died"},
		"starts forever": {rebooting, "booting"},
	} {
		run(t, name, 2, func(w *world) {
			w.soak(time.Minute)
			w.host("n2").alterOn("new", c.alter)
			w.until(func() bool { return w.upgrade().Phase != model.PhaseFinished })
			w.expectText("transcript", fmt.Sprint(w.upgrade().Transcript), c.reason)
			w.finish()
			w.expectImages("new old")
			w.expectBlame(true)
		})
	}
}

func TestRecheck_ToleratesRebootDuringSoak(t *testing.T) {
	for name, peerSuffers := range map[string]bool{"alone": false, "with an unhealthy peer": true} {
		run(t, name, 2, func(w *world) {
			w.soak(8 * time.Second)
			w.host("n2").alter, w.host("n1").sick = rebooting, peerSuffers
			w.wait(3 * time.Second)
			w.host("n2").alter, w.host("n1").sick = nil, false
			w.finish()
			w.expectCompleted()
		})
	}
}

func TestRecheck_GraceForDownPeerExpires(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.soak(time.Minute)
		w.host("n2").crash(time.Hour)
		w.host("n1").sick = true
		w.wait(4 * time.Second)
		expect(w, "phase", w.upgrade().Phase, model.PhaseFinished)
		w.wait(4 * time.Second)
		w.expectText("transcript", fmt.Sprint(w.upgrade().Transcript), "n1: failed: db became unhealthy during the soak")
	})
}

func TestRecheck_StaleReport(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.soak(6 * time.Second)
		n2 := w.host("n2")
		n2.alter = rebooting
		w.until(func() bool { return !w.picture.Members["n2"].Instance("db").Healthy })
		n2.alter, n2.unreported = nil, true
		w.wait(2 * time.Second)
		expect(w, "completed during the soak", w.upgrade().Completed, false)
		w.finish()
		w.expectCompleted()
	})
}

func TestConfirm_FindsUnreportedFault(t *testing.T) {
	for reason, alter := range map[string]func(*host.Probe){
		"refused":                func(p *host.Probe) { p.Reason = "refused" },
		"it reports version 0.9": func(p *host.Probe) { p.Version = "0.9" },
	} {
		run(t, reason, 2, func(w *world) {
			w.soak(2 * time.Second)
			w.host("n2").unreported = true
			w.host("n2").alterOn("new", alter)
			w.until(func() bool { return w.upgrade().Completed || w.upgrade().Phase != model.PhaseFinished })
			expect(w, "completed", w.upgrade().Completed, false)
			w.expectText("transcript", fmt.Sprint(w.upgrade().Transcript), "db became unhealthy after its turn: "+reason)
		})
	}
}

func TestConfirm_WaitsForMember(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.soak(2 * time.Second)
		w.host("n2").crash(12 * time.Second)
		w.wait(10 * time.Second)
		expect(w, "completed", w.upgrade().Completed, false)
		w.expectText("obstacle", w.upgrade().Wait.Why, "db on n2: its member does not answer")
		w.finish()
		w.expectCompleted()
	})
}

func TestUnhealthyInstances_ListedWithReason(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		w.soak(time.Minute)
		unwell := func() string {
			return fmt.Sprint(w.host("n1").current.agent.Services.Unwell(w.t.Context(), w.picture, w.picture.Default()))
		}
		expect(w, "unwell", unwell(), "map[]")
		w.host("n2").sick, w.host("n3").silent = true, true
		expect(w, "unwell", unwell(), "map[n2:db on n2: refused; the log of n2 ends with \"oops\" n3:db on n3: its member does not answer]")
	})
}

func TestConfirm_StaleProbesDoNotComplete(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.at("n1 before completion", func() { w.noQuorum, w.host("n2").sick, w.host("n2").unreported = true, true, true })
		w.begin()
		w.until(func() bool { return w.noQuorum })
		w.wait(4 * time.Second)
		w.noQuorum = false
		w.until(func() bool { return w.upgrade().Completed || w.upgrade().Phase != model.PhaseFinished })
		expect(w, "completed", w.upgrade().Completed, false)
	})
}

func TestUnhealthyInstances_OmitExcludedHost(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.options.Exclude = []string{"n2"}
		w.host("n2").crash(time.Hour)
		w.soak(time.Minute)
		expect(w, "unwell", len(w.host("n1").current.agent.Services.Unwell(w.t.Context(), w.picture, w.picture.Default())), 0)
	})
}
