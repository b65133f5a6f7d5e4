package binary

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
)

// exitAfterSwap returns a member that has swapped its binary and exited, for its supervisor to restart it.
func exitAfterSwap(t *testing.T, variant string) (m *member, next string) {
	t.Helper()
	m = newMember(t, os.Geteuid(), "", "THESEUS_TEST_RESTART=exit")
	next = m.extract(variant)
	m.arm(1, next)
	m.swap("yield")
	<-m.died
	until(t, "the watcher has read the stop notice", func() error {
		if !strings.Contains(m.log.String(), "exited, for its supervisor") {
			return fmt.Errorf("not yet\n%s", m.log)
		}
		return nil
	})
	if _, held, err := LockHolder(m.data); held || err != nil {
		t.Fatalf("a daemon runs: %v, %v", held, err)
	}
	return m, next
}

func (m *member) awaitWatched() {
	m.t.Helper()
	until(m.t, "the watcher follows", func() error {
		if want := fmt.Sprintf("attempt=1 pid=%d", m.cmd.Process.Pid); !strings.Contains(m.log.String(), "was started\" upgrade=u1 "+want) {
			return fmt.Errorf("not %s\n%s", want, m.log)
		}
		return nil
	})
}

func TestExitAfterSwap_NotCountedAsDeath(t *testing.T) {
	m, next := exitAfterSwap(t, "good 2")
	m.start() // as the supervisor would
	m.awaitImage(next)
	m.awaitWatched()
	if v, err := m.verdict(); err != nil || v.Deaths != 0 {
		t.Errorf("the verdict is %+v, %v", v, err)
	}

	attempt := m.attempt()
	m.must("close")
	m.awaitWatcherExit(attempt)
	syscall.Kill(m.daemonPID(), syscall.SIGTERM) // no attempt is open, so nothing restarts it
	<-m.died
	if left := m.processes(""); len(left) != 0 {
		t.Errorf("processes %v run", left)
	}
}

func TestExitAfterSwap_RevertsAfterThreeDeaths(t *testing.T) {
	m, next := exitAfterSwap(t, "good 2")
	attempt := m.attempt()
	for n := 1; n <= 3; n++ {
		if at := image(t, m.path); at != next {
			t.Fatalf("the installed binary is %s", at)
		}
		m.start()
		m.awaitWatched()
		syscall.Kill(m.daemonPID(), syscall.SIGKILL)
		<-m.died
		until(t, "the death is counted", func() error {
			if v, err := m.verdict(); err != nil || v.Deaths != n {
				return fmt.Errorf("the verdict is %+v, %v", v, err)
			}
			return nil
		})
	}
	m.awaitWatcherExit(attempt)
	if v, err := m.verdict(); err != nil || !v.PutBack || v.Deaths != 3 {
		t.Errorf("the verdict is %+v, %v", v, err)
	}
	m.start()
	m.awaitImage(m.own.Image)
}

// The supervisor may start the bad build once more before the old one is restored.
func TestBadBuild_StartedAgainBeforeRestore(t *testing.T) {
	m, next := exitAfterSwap(t, "good 2")
	m.start()
	m.awaitWatched()
	if err := m.own.PutBack("it is bad"); err != nil {
		t.Fatal(err)
	}
	syscall.Kill(m.daemonPID(), syscall.SIGKILL) // as the watcher does
	<-m.died
	until(t, "its end is counted", func() error {
		if v, err := m.verdict(); err != nil || v.Deaths != 1 || !v.PutBack || v.Reason != "it is bad" {
			return fmt.Errorf("the verdict is %+v, %v", v, err)
		}
		return nil
	})

	late := &Own{Path: m.path, Image: next}
	if err := late.Expelled(); err == nil || !strings.Contains(err.Error(), "it is bad") {
		t.Errorf("Expelled for the reverted binary = %v, want the revert reason", err)
	}
	if err := m.own.Expelled(); err != nil {
		t.Errorf("Expelled for the old binary: %v", err)
	}
	m.start()
	m.awaitImage(m.own.Image)
}
