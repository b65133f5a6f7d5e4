package binary

import (
	"bytes"
	"fmt"
	"os"
	"slices"
	"syscall"
	"testing"
)

// near starts a standby watcher and returns its pid.
func (m *member) near() int {
	m.t.Helper()
	m.must("near")
	return m.otherWatcher()
}

// otherWatcher returns the pid of the only watcher not in others, once its detach helper has exited.
func (m *member) otherWatcher(others ...int) (pid int) {
	m.t.Helper()
	until(m.t, "one watcher runs", func() error {
		all := slices.DeleteFunc(m.processes("watch"), func(pid int) bool { return slices.Contains(others, pid) })
		if len(all) != 1 || isDetachHelper(all[0]) {
			return fmt.Errorf("watchers: %v\n%s", all, m.log)
		}
		pid = all[0]
		return nil
	})
	return pid
}

// isDetachHelper reports whether a process is the intermediate one that starts the watcher and exits.
func isDetachHelper(pid int) bool {
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	return err != nil || bytes.Contains(raw, []byte("--detach"))
}

func (m *member) awaitExit(pid int) {
	m.t.Helper()
	until(m.t, "the standby watcher exits", func() error {
		if slices.Contains(m.processes("watch"), pid) {
			return fmt.Errorf("%d runs\n%s", pid, m.log)
		}
		return nil
	})
}

func TestStandby_WatchesAttempt(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	ready := m.near()
	m.arm(1, next)
	if now := m.processes("watch"); !slices.Equal(now, []int{ready}) {
		t.Errorf("watchers = %v, want the standby %d", now, ready)
	}
	m.swap("swap")
	pid, _ := m.awaitImage(next)
	syscall.Kill(pid, syscall.SIGKILL)
	<-m.died
	m.awaitImage(next)
}

func TestStandby_ExitsIfUnused(t *testing.T) {
	for what, happens := range map[string]func(m *member){
		"the turn is not near any more": func(m *member) { m.must("far") },
		"another image takes over":      func(m *member) { m.ask("again") },
		"the daemon is killed": func(m *member) {
			syscall.Kill(m.daemonPID(), syscall.SIGKILL)
			<-m.died
		},
	} {
		t.Run(what, func(t *testing.T) {
			t.Parallel()
			m := newMember(t, os.Geteuid(), "")
			ready := m.near()
			happens(m)
			m.awaitExit(ready)
			_, runs, err := LockHolder(m.data)
			if killed := what == "the daemon is killed"; err != nil || runs == killed {
				t.Errorf("a daemon runs: %v, %v\n%s", runs, err, m.log)
			}
			if v, err := m.verdict(); err != nil || v.Deaths != 0 || v.PutBack {
				t.Errorf("the verdict is %+v, %v", v, err)
			}
		})
	}
}

// The previous attempt may still be open, with its own watcher.
func TestStandby_IgnoresOpenAttempt(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	m.arm(1, m.extract("good 2"))
	first := m.otherWatcher()
	m.must("near")
	ready := m.otherWatcher(first)
	syscall.Kill(m.daemonPID(), syscall.SIGKILL)
	<-m.died
	m.awaitExit(ready)
	m.awaitImage(m.own.Image)
	if v, err := m.verdict(); err != nil || v.Deaths != 1 {
		t.Errorf("the verdict is %+v, %v", v, err)
	}
}

func TestStandby_ReplacedIfDead(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	ready := m.near()
	syscall.Kill(ready, syscall.SIGKILL)
	m.awaitExit(ready)
	m.arm(1, m.extract("good 2"))
	if watchers := m.processes("watch"); len(watchers) != 1 {
		t.Errorf("watchers: %v", watchers)
	}
	syscall.Kill(m.daemonPID(), syscall.SIGKILL)
	<-m.died
	m.daemonPID()
}
