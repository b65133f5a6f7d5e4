package binary

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
)

func TestSwap_KeepsPIDSocketAndLock(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	pid := m.daemonPID()
	next := m.extract("good 2")
	m.arm(1, next)
	attempt := m.attempt()
	m.swap("swap")

	if got, _ := m.awaitImage(next); got != pid {
		t.Errorf("the pid is %d, it was %d", got, pid)
	}
	var held *LockedError
	if _, err := LockDataDir(m.data); !errors.As(err, &held) || held.PID != pid {
		t.Errorf("the data directory is not locked by process %d: %v", pid, err)
	}
	if got := image(t, m.own.Previous()); got != m.own.Image {
		t.Errorf("the previous binary is %s, want %s", got, m.own.Image)
	}
	m.must("close")
	m.awaitWatcherExit(attempt)
	if children := m.children(pid); children != "" {
		t.Errorf("the new image has unexpected children: %s", children)
	}
}

// children returns the child pids of pid.
func (m *member) children(pid int) string {
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	if err != nil {
		m.t.Fatal(err)
	}
	return strings.TrimSpace(string(raw))
}

// The kernel keeps queueing connections on an inherited socket while no process accepts them, so no
// connection is refused.
func TestSwap_NoConnectionIsRefused(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	m.arm(1, next)
	swapped := make(chan struct{})
	go func() { defer close(swapped); m.swap("swap") }()
	for done := false; !done; {
		_, err := m.ask("who")
		if errors.Is(err, syscall.ECONNREFUSED) {
			t.Fatal(err)
		}
		_, image, _ := m.identity()
		done = image == next
	}
	<-swapped
}

// Wherever the daemon is killed, the installed binary is the old or the new one, it runs, and the upgrade can
// finish.
func TestSwap_KilledAtEveryPoint(t *testing.T) {
	for _, point := range []string{"prepare-link", "prepare-attempt", "prepare-watcher", "rename", "rename-sync"} {
		for _, when := range []string{"before", "after"} {
			t.Run(point+" "+when, func(t *testing.T) {
				t.Parallel()
				killedAt(t, point, when)
			})
		}
	}
}

func killedAt(t *testing.T, point, when string) {
	reached := filepath.Join(t.TempDir(), "reached")
	m := newMember(t, os.Geteuid(), "", "THESEUS_CRASH="+point+":"+when, "THESEUS_CRASH_LOG="+reached)
	next := m.extract("good 2")
	if _, err := m.ask("arm 1 " + next); err == nil {
		m.swap("swap")
	}
	<-m.died
	if _, err := os.Stat(reached); err != nil {
		t.Fatalf("the point was not reached: %v\n%s", err, m.log)
	}
	got := strings.TrimSpace(m.output(t, m.path, "image"))
	if got != m.own.Image && got != next {
		t.Fatalf("the installed binary runs as %s", got)
	}
	if a, open, err := m.own.Records().Attempt(); open && a.Number == 1 && strings.HasPrefix(point, "rename") {
		m.daemonPID() // the watcher starts it again
	} else if err != nil {
		t.Fatal(err)
	} else if len(m.processes("watch")) == 0 {
		m.start()
	}
	if _, now, _ := m.identity(); now == m.own.Image {
		m.extract("good 2")
		m.arm(2, next)
		m.swap("swap")
	}
	m.awaitImage(next)
}

// If the exec fails, the old image continues in the same process and the verdict gives the reason.
func TestSwap_ExecFailureReverts(t *testing.T) {
	for _, bad := range []string{"text file busy", "exec format error"} {
		t.Run(bad, func(t *testing.T) {
			m := newMember(t, os.Geteuid(), "")
			pid := m.daemonPID()
			var next string
			if bad == "text file busy" {
				next = m.extract("good 2")
			} else {
				next = m.extractBytes("not an executable")
			}
			m.arm(1, next)
			if bad == "text file busy" {
				w, err := os.OpenFile(m.own.Next(next), os.O_WRONLY, 0)
				if err != nil {
					t.Fatal(err)
				}
				defer w.Close()
			}
			m.swap("swap")
			if got, _ := m.awaitImage(m.own.Image); got != pid {
				t.Errorf("the pid is %d, it was %d", got, pid)
			}
			v, err := m.verdict()
			if err != nil || !v.PutBack || !strings.Contains(v.Reason, bad) || v.Attempt != 1 {
				t.Errorf("the verdict is %+v, %v", v, err)
			}
			if at := image(t, m.path); at != m.own.Image {
				t.Errorf("the installed binary is %s", at)
			}
		})
	}
}

// extractBytes extracts arbitrary text as the next binary.
func (m *member) extractBytes(text string) (image string) {
	m.t.Helper()
	from := filepath.Join(m.bin, "from")
	if err := os.WriteFile(from, []byte(text), 0o644); err != nil {
		m.t.Fatal(err)
	}
	defer os.Remove(from)
	image, err := ImageOf(from)
	if err != nil {
		m.t.Fatal(err)
	}
	m.output(m.t, m.path, "extract", from)
	return image
}

func TestSwap_FileChangedAfterHash(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	m.arm(1, next)
	if err := os.WriteFile(m.own.Next(next), variantBytes("exit"), 0o755); err != nil {
		t.Fatal(err)
	}
	if answer, err := m.ask("swap"); err == nil || !strings.Contains(answer, "expected "+next) {
		t.Errorf("Swap response: %q, %v", answer, err)
	}
	if at := image(t, m.path); at != m.own.Image {
		t.Errorf("the installed binary is %s", at)
	}
}

func TestArm_CapabilitiesDiffer(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	setcap(t, "cap_net_bind_service=ep", m.own.Next(next))
	if _, err := m.ask("arm 1 " + next); err == nil {
		t.Error("Arm succeeded")
	}
	if _, open, err := m.own.Records().Attempt(); open || err != nil {
		t.Errorf("an attempt is open: %v, %v", open, err)
	}
}

// If a package manager has replaced the installed file, Previous must be the running image with its
// capabilities.
func TestArm_KeepsRunningImage(t *testing.T) {
	const caps = "cap_net_bind_service,cap_setfcap=ep"
	m := newMember(t, os.Geteuid(), caps)
	other := m.put(t, "other", "good 3", caps)
	if err := os.Rename(other, m.path); err != nil {
		t.Fatal(err)
	}
	next := m.extract("good 2")
	m.arm(1, next)
	if got := image(t, m.own.Previous()); got != m.own.Image {
		t.Errorf("the previous binary is %s, the running image is %s", got, m.own.Image)
	}
	if got := getcap(t, m.own.Previous()); got != caps {
		t.Errorf("kept with capabilities %q, want %q", got, caps)
	}
}

func TestRestore_Idempotent(t *testing.T) {
	p := newTestDirs(t, os.Geteuid())
	o := &Own{Path: p.put(t, "theseusd", "new", "")}
	old := variantBytes("old")
	for _, path := range []string{o.Previous(), o.sidecars().Path("part-restore")} {
		if err := os.WriteFile(path, old, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	want := image(t, o.Previous())
	for range 2 {
		if err := o.Restore(); err != nil {
			t.Fatal(err)
		}
		if got := image(t, o.Path); got != want {
			t.Errorf("the installed binary is %s, want %s", got, want)
		}
		if got := image(t, o.Previous()); got != want {
			t.Errorf("the previous binary is %s, want %s", got, want)
		}
	}
	if left := listing(t, p.bin); len(left) != 2 {
		t.Errorf("leftover files: %v", left)
	}
}

func TestSweep_OpenAttemptKeepsItsFiles(t *testing.T) {
	m := newMember(t, os.Geteuid(), "")
	next := m.extract("good 2")
	m.arm(1, next)
	unfinished, err := m.own.sidecars().Temp([]byte("a verdict that the watcher is writing"))
	if err := errors.Join(err, m.own.Sweep()); err != nil {
		t.Fatal(err)
	}
	for _, path := range append(m.own.Records().Spares(), unfinished) {
		if _, err := os.Stat(path); err != nil {
			t.Error(err)
		}
	}
	if got := image(t, m.own.Previous()); got != m.own.Image {
		t.Errorf("the previous binary is %s", got)
	}
	if _, err := os.Stat(m.own.Next(next)); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the next executable is there still: %v", err)
	}
	m.must("close")
	if err := m.own.Sweep(); err != nil {
		t.Fatal(err)
	}
	if left := listing(t, m.bin); len(left) != 1 {
		t.Errorf("leftover files: %v", left)
	}
}
