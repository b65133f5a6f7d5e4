package binary

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
)

const bothCaps = "cap_net_bind_service,cap_setfcap=ep"

// The old binary is restored with its capabilities, and restarted.
func TestWatcher_RevertsAfterThreeDeaths(t *testing.T) {
	for _, bad := range []struct{ variant, how string }{
		{"exit", "exit status 3"},
		{"segv", ""},
	} {
		t.Run(bad.variant, func(t *testing.T) {
			t.Parallel()
			m := newMember(t, nobody, bothCaps)
			_, _, capEff := m.identity()
			next := m.extract(bad.variant)
			m.arm(1, next)
			attempt := m.attempt()
			m.swap("swap")
			if _, got := m.awaitImage(m.own.Image); got != capEff {
				t.Errorf("CapEff is %s, it was %s", got, capEff)
			}
			m.must("close")
			m.awaitWatcherExit(attempt)
			v, err := m.verdict()
			if err != nil || !v.PutBack || v.Deaths != 3 || v.Upgrade != "u1" || v.Attempt != 1 || !strings.Contains(v.Reason, bad.how) {
				t.Errorf("the verdict is %+v, %v", v, err)
			}
			if at := image(t, m.path); at != m.own.Image {
				t.Errorf("the installed binary is %s", at)
			}
			if got := getcap(t, m.path); got != bothCaps {
				t.Errorf("capabilities are %q, want %q", got, bothCaps)
			}
		})
	}
}

// The watcher keeps the listener open, so clients wait for the old binary while a bad build dies.
func TestWatcher_KeepsListenerOpen(t *testing.T) {
	m := newMember(t, nobody, "")
	m.arm(1, m.extract("exit"))
	attempt := m.attempt()
	go m.swap("swap")
	for {
		if _, err := m.ask("who"); errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatal(err)
		}
		if v, err := m.verdict(); err == nil && v.PutBack {
			break
		}
	}
	m.awaitImage(m.own.Image)
	m.must("close")
	m.awaitWatcherExit(attempt)
}

// The previous binary is hashed before it is restored. If it is damaged, the watcher copies its own image.
func TestWatcher_DamagedPrevious(t *testing.T) {
	for name, damage := range map[string]func(m *member) error{
		"gone": func(m *member) error { return os.Remove(m.own.Previous()) },
		"truncated": func(m *member) error {
			half := m.put(t, "half", "", "")
			return errors.Join(os.Truncate(half, 1<<20), os.Rename(half, m.own.Previous()))
		},
		"corrupt": func(m *member) error { return os.Rename(m.put(t, "other", "good 9", ""), m.own.Previous()) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			m := newMember(t, nobody, bothCaps)
			_, _, capEff := m.identity()
			m.arm(1, m.extract("exit"))
			attempt := m.attempt()
			if err := damage(m); err != nil {
				t.Fatal(err)
			}
			m.swap("swap")
			if _, got := m.awaitImage(m.own.Image); got != capEff {
				t.Errorf("CapEff is %s, it was %s", got, capEff)
			}
			if kept := image(t, m.own.Previous()); kept != m.own.Image {
				t.Errorf("the previous binary is %s", kept)
			}
			m.must("close")
			m.awaitWatcherExit(attempt)
		})
	}
}

// The daemon exits after the failed exec, and the watcher reverts at this first death instead of waiting
// for three.
func TestWatcher_RevertsExecFailure(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extractBytes("not an executable")
	m.arm(1, next)
	attempt := m.attempt()
	m.swap("swap-or-die")
	m.awaitImage(m.own.Image)
	m.must("close")
	m.awaitWatcherExit(attempt)
	v, err := m.verdict()
	if err != nil || !v.PutBack || v.Deaths != 1 || !strings.Contains(v.Reason, "exec format error") {
		t.Errorf("the verdict is %+v, %v", v, err)
	}
}

func TestWatcher_OneKillDoesNotRevert(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	m.arm(1, next)
	m.swap("swap")
	pid, _ := m.awaitImage(next)
	syscall.Kill(pid, syscall.SIGKILL)
	<-m.died
	if again, _ := m.awaitImage(next); again == pid {
		t.Errorf("process %d was killed and answers", pid)
	}
	v, err := m.verdict()
	if err != nil || v.PutBack || v.Deaths != 1 {
		t.Errorf("the verdict is %+v, %v", v, err)
	}
}

func TestWatcher_IgnoresCleanStop(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	m.arm(1, next)
	attempt := m.attempt()
	m.swap("swap")
	pid, _ := m.awaitImage(next)
	syscall.Kill(pid, syscall.SIGTERM)
	<-m.died
	m.awaitWatcherExit(attempt)
	if _, held, err := LockHolder(m.data); held || err != nil {
		t.Errorf("a daemon runs: %v, %v", held, err)
	}
	if v, err := m.verdict(); err != nil || v.Deaths != 0 {
		t.Errorf("the verdict is %+v, %v", v, err)
	}
}

// A daemon started by hand during an open attempt gets a new watcher, run from the old binary.
func TestWatcher_ResumedOnStart(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	m.arm(1, next)
	attempt := m.attempt()
	m.swap("swap")
	pid, _ := m.awaitImage(next)
	syscall.Kill(pid, syscall.SIGTERM)
	<-m.died
	m.awaitWatcherExit(attempt)
	attempt.Close()

	m.start()
	pid = m.daemonPID()
	watchers := m.processes("watch")
	if len(watchers) != 1 {
		t.Fatalf("watchers: %v", watchers)
	}
	if got := image(t, fmt.Sprintf("/proc/%d/exe", watchers[0])); got != m.own.Image {
		t.Errorf("the watcher is %s, the old code %s", got, m.own.Image)
	}
	syscall.Kill(pid, syscall.SIGKILL)
	<-m.died
	m.awaitImage(next)
}

// Under a supervisor the watcher counts deaths but does not restart the daemon.
func TestWatcher_LeavesRestartToSupervisor(t *testing.T) {
	m := newMember(t, os.Geteuid(), "", "INVOCATION_ID=1")
	next := m.extract("good 2")
	m.arm(1, next)
	m.swap("swap")
	m.awaitImage(next)
	for n := 1; n <= 2; n++ {
		pid := m.daemonPID()
		syscall.Kill(pid, syscall.SIGKILL)
		<-m.died
		until(t, "the death is counted", func() error {
			if v, err := m.verdict(); err != nil || v.Deaths != n {
				return fmt.Errorf("the verdict is %+v, %v", v, err)
			}
			return nil
		})
		if _, held, err := LockHolder(m.data); held || err != nil {
			t.Fatalf("a daemon runs: %v, %v", held, err)
		}
		m.start() // as the supervisor would
		until(t, "the watcher follows", func() error {
			if want := fmt.Sprintf("pid=%d", m.cmd.Process.Pid); !strings.Contains(m.log.String(), "watching the daemon that was started\" upgrade=u1 attempt=1 "+want) {
				return fmt.Errorf("not %s\n%s", want, m.log)
			}
			return nil
		})
		until(t, "one watcher watches", func() error { // the daemon starts a second watcher, which exits
			if watchers := m.processes("watch"); len(watchers) != 1 {
				return fmt.Errorf("watchers: %v", watchers)
			}
			return nil
		})
	}
	attempt := m.attempt()
	syscall.Kill(m.daemonPID(), syscall.SIGKILL)
	m.awaitWatcherExit(attempt)
	if at := image(t, m.path); at != m.own.Image {
		t.Errorf("after the third death, the installed binary is %s", at)
	}
}

// Three deaths of the old binary before the swap cause no revert.
func TestWatcher_NoRevertForDeathsBeforeSwap(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	m.arm(1, next)
	attempt := m.attempt()
	for range 3 {
		pid := m.daemonPID()
		syscall.Kill(pid, syscall.SIGKILL)
		until(t, "it is gone", func() error {
			if err := syscall.Kill(pid, 0); !errors.Is(err, syscall.ESRCH) {
				return fmt.Errorf("process %d: %v", pid, err)
			}
			return nil
		})
	}
	m.awaitWatcherExit(attempt)
	if v, err := m.verdict(); err != nil || v.PutBack || v.Deaths != 3 {
		t.Errorf("the verdict is %+v, %v", v, err)
	}
}

func TestWatcher_OnePerAttempt(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	m.arm(1, next)
	first := m.attempt()
	m.arm(2, next)
	m.awaitWatcherExit(first)
	if watchers := m.processes("watch"); len(watchers) != 1 {
		t.Errorf("watchers: %v", watchers)
	}
	syscall.Kill(m.daemonPID(), syscall.SIGKILL)
	<-m.died
	m.daemonPID()
	if v, err := m.verdict(); err != nil || v.Deaths != 1 || v.Attempt != 2 {
		t.Errorf("the verdict is %+v, %v", v, err)
	}
}
