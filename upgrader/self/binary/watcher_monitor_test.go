package binary

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const (
	testStart    = 30 * time.Second
	testDeadline = 10 * time.Minute
)

// monitorRig drives a monitor with a fake clock.
type monitorRig struct {
	monitor
	t     *testing.T
	n     uint64
	start time.Duration
}

func (l *monitorRig) leaves(quiet time.Duration) {
	l.n++
	l.observe(Beat{Number: l.n, Stage: StageLeaving, Quiet: quiet, Image: "old"}, l.at, "new")
}

func (l *monitorRig) beats(c Contact) {
	l.send(Beat{Stage: StageServing, Contact: c})
}

func (l *monitorRig) send(b Beat) {
	l.n++
	b.Number, b.Image = l.n, "new"
	l.observe(b, l.at, "new")
}

// touches simulates a heartbeat that only updates the file's modification time.
func (l *monitorRig) touches() { l.observe(l.last, l.at.Add(time.Second), "new") }

// advance moves the clock in poll intervals and returns the verdict.
func (l *monitorRig) advance(d time.Duration) string {
	for range d / pollInterval {
		l.add(l.tick(l.lastPoll.Add(pollInterval)))
	}
	return l.verdict(l.start, testDeadline)
}

func newMonitorRig(t *testing.T) *monitorRig { return &monitorRig{t: t, start: testStart} }

func (l *monitorRig) want(what, verdict string) {
	l.t.Helper()
	if what == "" && verdict != "" || !strings.Contains(verdict, what) {
		l.t.Errorf("got the verdict %q, want %q", verdict, what)
	}
}

// Covers rule S6 of docs/dev/protocol.md.
func TestMonitor_DetectsStoppedHeartbeats(t *testing.T) {
	l := newMonitorRig(t)
	l.leaves(0)
	l.beats(Led)
	l.want("", l.advance(5*time.Second))
	l.want("stopped sending heartbeats while serving", l.advance(time.Second))
	l.beats(Led)
	l.want("", l.advance(5*time.Second))
}

// Covers rule S6 of docs/dev/protocol.md.
func TestMonitor_DetectsMissingFirstHeartbeat(t *testing.T) {
	l := newMonitorRig(t)
	l.leaves(startQuiet)
	l.want("", l.advance(silenceLimit+startQuiet))
	l.want("sent no heartbeat after its start", l.advance(time.Second))
	l.beats(Led)
	l.restarted()
	l.want("", l.advance(silenceLimit+startQuiet))
	l.want("sent no heartbeat after its start", l.advance(time.Second))
}

// Covers rule S6 of docs/dev/protocol.md.
func TestMonitor_StartupTimeout(t *testing.T) {
	l := newMonitorRig(t)
	l.leaves(startQuiet)
	for range int(testStart / (4 * time.Second)) {
		l.send(Beat{Stage: StageOpening, Contact: Alone})
		l.want("", l.advance(4*time.Second))
	}
	l.send(Beat{Stage: StageOpening, Contact: Alone})
	l.want("it did not open its store within 30s", l.advance(4*time.Second))
	l.beats(Led)
	l.want("", l.advance(time.Second))
}

// A build is not required to send heartbeats until it has sent one (rule S6).
func TestMonitor_ToleratesBuildWithoutHeartbeats(t *testing.T) {
	l := newMonitorRig(t)
	l.start = 0
	l.leaves(startQuiet)
	l.want("", l.advance(time.Hour))
	l.send(Beat{Stage: StageOpening})
	l.want("", l.advance(silenceLimit))
	l.want("stopped sending heartbeats while opening", l.advance(time.Second))
}

// The whole swap may happen between two polls (rule S6).
func TestMonitor_NoticesSwapBetweenTwoPolls(t *testing.T) {
	l := newMonitorRig(t)
	l.observe(Beat{Number: 9, Stage: StageServing, Image: "old"}, l.at, "new")
	l.observe(Beat{Number: 1, Stage: StageOpening}, l.at, "new")
	l.want("", l.advance(silenceLimit))
	l.want("stopped sending heartbeats while opening", l.advance(time.Second))
}

// On a full disk a heartbeat cannot be written, but the file can still be touched (rule S6).
func TestMonitor_TouchCountsAsHeartbeat(t *testing.T) {
	l := newMonitorRig(t)
	l.leaves(startQuiet)
	l.advance(silenceLimit + startQuiet)
	l.touches()
	l.want("", l.advance(silenceLimit+startQuiet))
	l.beats(Led)
	l.advance(silenceLimit)
	l.touches()
	l.want("", l.advance(silenceLimit))
	l.want("stopped sending heartbeats while serving", l.advance(time.Second))
}

// Covers rule S6 of docs/dev/protocol.md.
func TestMonitor_RejoinTimeout(t *testing.T) {
	l := newMonitorRig(t)
	l.leaves(0)
	for range 30 {
		l.beats(Apart)
		l.want("", l.advance(4*time.Second))
	}
	l.beats(Led)
	l.want("", l.advance(time.Second))
	for range 30 {
		l.beats(Apart)
		l.want("", l.advance(4*time.Second))
	}
	l.beats(Apart)
	l.want("could not rejoin", l.advance(4*time.Second))
}

// Covers rule S6 of docs/dev/protocol.md.
func TestMonitor_TimeoutWithoutQuorum(t *testing.T) {
	l := newMonitorRig(t)
	l.leaves(0)
	for range int(testDeadline / (4 * time.Second)) {
		l.beats(Alone)
		l.want("", l.advance(4*time.Second))
	}
	l.beats(Alone)
	l.want("saw no quorum for", l.advance(4*time.Second))
}

// A daemon starts in the state Alone and checks once a second whether it has rejoined, so a deadline shorter
// than that must not fail the build.
func TestMonitor_ShortDeadline(t *testing.T) {
	s := monitor{isNew: true, last: Beat{Contact: Alone}, alone: 2 * time.Second}
	if why := s.verdict(0, time.Second); why != "" {
		t.Error(why)
	}
}

// Covers rule S6 of docs/dev/protocol.md.
func TestMonitor_ToleratesSuspendedWatcher(t *testing.T) {
	l := newMonitorRig(t)
	l.leaves(0)
	l.beats(Led)
	l.advance(time.Second)
	l.add(l.tick(l.lastPoll.Add(time.Hour)))
	l.want("", l.verdict(l.start, testDeadline))
}

// Covers rule S6 of docs/dev/protocol.md.
func TestMonitor_IgnoresOldBinary(t *testing.T) {
	l := newMonitorRig(t)
	l.n++
	l.observe(Beat{Number: l.n, Stage: StageServing, Image: "old"}, l.at, "new")
	l.want("", l.advance(time.Hour))
	if l.isNew {
		t.Error("a heartbeat of the old image was attributed to the new one")
	}
	l.leaves(0)
	if !l.isNew {
		t.Error("the new image is not monitored after the old one left")
	}
}

// If the watcher is starved of CPU, the daemon is starved too, and must not be blamed for its silence (rule
// S6).
func TestMonitor_ToleratesCPUStarvation(t *testing.T) {
	l := newMonitorRig(t)
	l.leaves(0)
	l.beats(Led)
	for range 10 {
		l.add(l.tick(l.lastPoll.Add(time.Second)))
	}
	l.want("", l.verdict(l.start, testDeadline))
	l.want("stopped sending heartbeats while serving", l.advance(silenceLimit))
}

// A stopping daemon sends no heartbeats while it drains its clients and transfers leadership. That is not a
// hang.
func TestMonitor_StoppingDaemonExempt(t *testing.T) {
	a := Attempt{V: SidecarVersion, Upgrade: "u", Number: 1, Deadline: testDeadline.String()}
	w := &watcher{attempt: a, records: AttemptsBeside(filepath.Join(t.TempDir(), "theseusd")), monitor: monitor{isNew: true, silent: time.Hour}}
	if err := w.records.Begin(a); err != nil || w.failureReason(os.Getpid()) == "" {
		t.Errorf("an hour without heartbeats is not a failure: %v", err)
	}
	if err := w.records.Stopping(); err != nil {
		t.Fatal(err)
	}
	if why := w.failureReason(os.Getpid()); why != "" {
		t.Errorf("a stopping daemon counts as failed: %s", why)
	}
	if w.failureReason(os.Getpid()+1) == "" {
		t.Error("the stop notice also exempts another pid")
	}
}
