package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// Helpers that block a hostLab's run at a known step.

// newLoadedHostLab returns a lab with a client that writes, and with the gate "reboot" before each reboot.
func newLoadedHostLab(t *testing.T, build lab.Build) hostLab {
	t.Helper()
	l := newHostLab(t, build)
	l.rebootWith("gate reboot; systemctl reboot")
	underLoad(t, l.kv)
	return l
}

func (l hostLab) rebootWith(command string) {
	l.t.Helper()
	l.onEach(`echo 'reboot: "` + command + `"' > /etc/theseus/host.yaml`)
}

func (l hostLab) closeGate(name string) { check(l.t, l.CloseGate(name)) }

func (l hostLab) openGate(name string) { check(l.t, l.OpenGate(name)) }

// awaitEvents waits for a number of events with that name, and returns the host of the last.
func (l hostLab) awaitEvents(name string, count int) *lab.Host {
	l.t.Helper()
	l.await("the event "+name, func() (bool, error) { return len(l.hostsWith(name)) >= count, nil })
	return l.host(l.hostsWith(name)[count-1])
}

// startRun starts a run through the CLI, and does not follow it.
func (l hostLab) startRun(args string) {
	l.t.Helper()
	const path = lab.StatusPath + "?consistent=true"
	type profile struct{ Params lab.Status }
	last, _ := askHosts[profile](l, path) // there may have been no run
	l.begin(l.Hosts[0], strings.Fields(args)...)
	awaitAnswer(l, path, func(now profile) bool {
		lines, old := now.Params.Transcript, last.Params.Transcript
		return len(lines) > 0 && (len(old) == 0 || lines[0] != old[0])
	})
	l.t.Cleanup(func() {
		if now, err := askHosts[profile](l, lab.StatusPath); l.t.Failed() && err == nil {
			l.t.Logf("waiting for %+v after:\n%s", now.Params.WaitingFor, strings.Join(now.Params.Transcript, "\n"))
		}
	})
}

// runUntilGate starts a run, and returns the first host that reaches a gate. The gate stays closed.
func (l hostLab) runUntilGate(args, gate string) *lab.Host {
	l.t.Helper()
	l.closeGate(gate)
	l.startRun(args)
	return l.awaitEvents("at-"+gate, 1)
}

// awaitWaiting waits until the run names its obstacle with all of these words.
func (l hostLab) awaitWaiting(words ...string) lab.Status {
	l.t.Helper()
	s := l.awaitRun(func(s lab.Status) bool {
		return s.WaitingFor != nil && !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(s.WaitingFor.What, w) })
	})
	if s.Status != "working" {
		l.t.Fatalf("the run is %s (%s), and does not wait for %q", s.Status, s.Final, words)
	}
	return s
}

// wantStandstill checks that kv has no events for several times the length of a turn.
func (l hostLab) wantStandstill() {
	l.t.Helper()
	before, boots := len(l.events()), l.boots()
	time.Sleep(20 * time.Second)
	if l.wantReboots(boots); len(l.events()) > before {
		l.t.Fatalf("the run went on with %q", l.events()[before:])
	}
}

// wantPatched checks that the run completes with one host out at a time, and leaves this version of kv running.
func (l hostLab) wantPatched(version string) lab.Status {
	l.t.Helper()
	s := l.awaitEnd()
	endsAs(l.t, s, model.OutcomeCompleted)
	l.wantOut(3)
	l.wantVersions("kv", everywhere(version))
	runsKV(l.t, l.kv, version, version, version)
	l.wantClean()
	return s
}
