package binary

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

// The timings of the watcher and the daemon (rule S6).
const (
	binarySilenceLimit = 5 * time.Second // without a heartbeat for this long, the daemon is hung
	binaryBeatInterval = time.Second
	binaryPollInterval = 200 * time.Millisecond
)

// swapTo swaps the member to variant, after recording a trial run of zero duration.
func (m *member) swapTo(variant string, deadline time.Duration) (next string) {
	m.t.Helper()
	next = m.extract(variant)
	if err := m.own.Records().Tried(SelfCheckReport{V: SelfCheckVersion, Image: next}); err != nil {
		m.t.Fatal(err)
	}
	m.testDirs.own(m.t, m.own.sidecars().Path("tried"))
	m.armFor(deadline, 1, next)
	m.swap("swap")
	return next
}

// awaitReverted waits until the old binary serves again, in a process other than the hung one.
func (m *member) awaitReverted(hung int, reason string) {
	m.t.Helper()
	attempt := m.attempt()
	if pid, _ := m.awaitImage(m.own.Image); pid == hung {
		m.t.Errorf("process %d hung, and answers", pid)
	}
	m.must("close")
	m.awaitWatcherExit(attempt)
	v, err := m.verdict()
	if err != nil || !v.PutBack || v.Deaths != 0 || !strings.Contains(v.Reason, reason) {
		m.t.Errorf("the verdict is %+v, %v; want one that says %q", v, err, reason)
	}
	if got := image(m.t, m.path); got != m.own.Image {
		m.t.Errorf("the installed binary is %s", got)
	}
	if got := image(m.t, m.own.Previous()); got != m.own.Image {
		m.t.Errorf("the previous binary is %s", got)
	}
}

// wantNoRevert checks that no death and no revert has been recorded.
func (m *member) wantNoRevert() {
	m.t.Helper()
	if v, err := m.verdict(); err != nil || v.PutBack || v.Deaths != 0 {
		m.t.Errorf("the verdict is %+v, %v\n%s", v, err, m.log)
	}
}

// awaitServing waits until the member's heartbeat reports StageServing.
func (m *member) awaitServing() {
	m.t.Helper()
	until(m.t, "the daemon is serving", func() error {
		b, _, err := m.own.Records().LastBeat()
		if err == nil && b.Stage != StageServing {
			err = fmt.Errorf("the last heartbeat is %+v", b)
		}
		return err
	})
}

// awaitBeats waits for n more heartbeats.
func (m *member) awaitBeats(n uint64) {
	m.t.Helper()
	first, _, err := m.own.Records().LastBeat()
	until(m.t, "more heartbeats", func() error {
		var b Beat
		if b, _, err = m.own.Records().LastBeat(); err == nil && b.Number < first.Number+n {
			err = fmt.Errorf("the last heartbeat is %+v", b)
		}
		return err
	})
}

// Covers rule S6 of docs/dev/protocol.md.
func TestWatcher_RevertsWithoutHeartbeat(t *testing.T) {
	t.Parallel()
	m := newMember(t, nobody, bothCaps)
	hung, _, capEff := m.identity()
	m.swapTo("silent", time.Minute)
	m.awaitReverted(hung, "no heartbeat after its start")
	if got := getcap(t, m.path); got != bothCaps {
		t.Errorf("capabilities are %q, want %q", got, bothCaps)
	}
	if _, _, got := m.identity(); got != capEff {
		t.Errorf("CapEff is %s, it was %s", got, capEff)
	}
}

// Covers rule S6 of docs/dev/protocol.md.
func TestWatcher_RevertsHungMainLoop(t *testing.T) {
	t.Parallel()
	m := newMember(t, nobody, bothCaps)
	next := m.swapTo("good 2", time.Minute)
	hung, _ := m.awaitImage(next)
	m.awaitServing()
	m.must("hang")
	if _, got, _ := m.identity(); got != next {
		t.Errorf("image %s answered; the hung daemon's sockets should stay open", got)
	}
	m.awaitReverted(hung, "stopped sending heartbeats while serving")
	if got := getcap(t, m.path); got != bothCaps {
		t.Errorf("capabilities are %q, want %q", got, bothCaps)
	}
}

// A stopped process cannot be distinguished from a hung one (rule S6).
func TestWatcher_RevertsStoppedProcess(t *testing.T) {
	t.Parallel()
	m := newMember(t, os.Geteuid(), "")
	next := m.swapTo("good 2", time.Minute)
	hung, _ := m.awaitImage(next)
	m.awaitServing()
	syscall.Kill(hung, syscall.SIGSTOP)
	m.awaitReverted(hung, "stopped sending heartbeats while serving")
}

// Covers rule S6 of docs/dev/protocol.md.
func TestWatcher_ToleratesSlowStart(t *testing.T) {
	t.Parallel()
	m := newMember(t, os.Geteuid(), "")
	next := m.swapTo("slow", time.Minute)
	m.awaitImage(next)
	m.awaitBeats(2)
	m.wantNoRevert()
}

// Covers rule S6 of docs/dev/protocol.md.
func TestWatcher_WaitsForQuorumUntilDeadline(t *testing.T) {
	t.Parallel()
	m := newMember(t, os.Geteuid(), "")
	next := m.swapTo("alone", 8*time.Second)
	hung, _ := m.awaitImage(next)
	m.awaitBeats(beatsPastLimit)
	m.wantNoRevert()
	m.awaitReverted(hung, "saw no quorum for 8s")
}

// beatsPastLimit is a number of heartbeats that takes longer than binarySilenceLimit.
const beatsPastLimit = uint64(binarySilenceLimit/binaryBeatInterval) + 1

// The watcher already runs before the swap, but a hang before the swap is not the new build's fault (rule S6).
func TestWatcher_IgnoresHungOldBinary(t *testing.T) {
	t.Parallel()
	m := newMember(t, os.Geteuid(), "")
	m.arm(1, m.extract("good 2"))
	m.awaitServing()
	m.must("hang")
	pid := m.daemonPID()
	sleepPast(binarySilenceLimit)
	if now := m.daemonPID(); now != pid {
		t.Errorf("process %d was replaced by %d", pid, now)
	}
	m.wantNoRevert()
}

// Suspending the host stops both processes, and the watcher may resume first (rule S6).
func TestWatcher_ToleratesHostSuspend(t *testing.T) {
	t.Parallel()
	m := newMember(t, os.Geteuid(), "")
	next := m.swapTo("good 2", time.Minute)
	pid, _ := m.awaitImage(next)
	m.awaitBeats(1)
	watchers := m.processes("watch")
	if len(watchers) != 1 {
		t.Fatalf("watchers: %v", watchers)
	}
	syscall.Kill(watchers[0], syscall.SIGSTOP)
	syscall.Kill(pid, syscall.SIGSTOP)
	sleepPast(binarySilenceLimit)
	syscall.Kill(watchers[0], syscall.SIGCONT)
	sleepPast(2 * binaryPollInterval)
	syscall.Kill(pid, syscall.SIGCONT)
	m.awaitBeats(2)
	m.wantNoRevert()
	if now := m.daemonPID(); now != pid {
		t.Errorf("process %d was replaced by %d", pid, now)
	}
}

// sleepPast sleeps for longer than d, for tests that check that nothing happens.
func sleepPast(d time.Duration) { <-time.After(d + binaryBeatInterval) }

// Covers rule S24 of docs/dev/protocol.md.
func TestWatcher_RevertsUnexecutableBinary(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	m.arm(1, next)
	m.swap("swap")
	pid, _ := m.awaitImage(next)
	attempt := m.attempt()
	// The previous binary is a separate file and keeps its mode.
	if err := os.Chmod(m.path, 0o644); err != nil {
		t.Fatal(err)
	}
	syscall.Kill(pid, syscall.SIGKILL)
	m.awaitImage(m.own.Image)
	m.must("close")
	m.awaitWatcherExit(attempt)
	v, err := m.verdict()
	if err != nil || !v.PutBack || v.Deaths != 1 || !strings.Contains(v.Reason, "it cannot be executed") {
		t.Errorf("the verdict is %+v, %v", v, err)
	}
}
