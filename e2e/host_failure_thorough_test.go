//go:build thorough

package e2e

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// shortDeadline is for tests that wait for the deadline to expire. The checks before the first turn must fit into it.
const shortDeadline = " --deadline 1m"

func TestReboot_HostDoesNotReturn(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	// loseHost returns once the alarm is raised.
	loseHost := func(t *testing.T, l hostLab) *lab.Host {
		h := l.runUntilGate(rebootNow+shortDeadline, "reboot")
		check(t, h.CutLink(testContext(t)))
		l.openGate("reboot")
		l.awaitWaiting(h.Name+" has not returned within 1m", "theseus host give-up "+h.Name)
		return h
	}
	l.step("it comes back late", func(t *testing.T, l hostLab) {
		boots := l.boots()
		h := loseHost(t, l)
		l.wantStandstill()
		l.wantOut(1)
		check(t, h.MendLink(testContext(t)))
		l.wantPatched("1.0.0")
		l.wantReboots(boots, l.Hosts...)
	})
	l.step("it is given up", func(t *testing.T, l hostLab) {
		boots := l.boots()
		h := loseHost(t, l)
		other := l.others(h)[0]
		l.begin(other, "host", "give-up", h.Name)(0)
		endsAs(t, l.awaitEnd(), model.OutcomeFailed, h.Name, "given up")
		wantWords(t, l.begin(other, strings.Fields(rebootNow)...)(6), h.Name, "does not answer")
		check(t, h.MendLink(testContext(t)))
		l.awaitSettled()
		l.wantOut(1)
		l.wantReboots(boots, h)
	})
}

func TestReboot_FailsIfBootIDIsUnchanged(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	l.rebootWith("[ -e /run/once ] || { touch /run/once; systemctl restart --no-block theseusd; }") // a restarted daemon must not count as a reboot
	boots := l.boots()
	l.startRun(rebootNow + shortDeadline)
	endsAs(t, l.awaitEnd(), model.OutcomeFailed, "the reboot did not happen", "boot ID is unchanged")
	l.awaitSettled()
	l.wantOut(1)
	l.wantReboots(boots)
}

func TestPatch_WindowCloses(t *testing.T) {
	t.Parallel()
	l := newLoadedHostLab(t, v100)
	l.publish(kvDeb(t, "1.1.0", "", needsReboot))
	now := time.Now().UTC()
	closes, reopens := now.Add(time.Minute), now.Add(2*time.Minute)
	span := func(from, to time.Time) string { return from.Format("15:04:05-") + to.Format("15:04:05 UTC") }
	l.closeGate("postinst")
	wait := l.begin(l.Hosts[0], append(strings.Fields(patchNow), "--window", span(now.Add(-time.Hour), closes)+"; "+span(reopens, now.Add(time.Hour)))...)
	l.awaitEvents("at-postinst", 1)
	time.Sleep(time.Until(closes))
	l.openGate("postinst")
	if s := l.awaitWaiting("window"); s.InStep("done") != 1 {
		t.Errorf("%d hosts are done while the window is closed", s.InStep("done"))
	}
	wait(0)
	var claimed []time.Time
	for _, line := range l.wantPatched("1.1.0").Transcript {
		if stamp, _, _ := strings.Cut(line, " "); strings.HasSuffix(line, ": claimed") {
			claimed = append(claimed, must[time.Time](t)(time.Parse(time.RFC3339, stamp)))
		}
	}
	if len(claimed) != 3 || claimed[1].Before(reopens.Truncate(time.Second)) {
		t.Errorf("the turns began at %v, and the window opened again at %v", claimed, reopens)
	}
}
