package binary

import (
	"fmt"
	"os"
	"strings"
	"syscall"
	"testing"
)

// supervised returns a member that has an open attempt and the given variant installed. Its daemon and
// watcher have both been killed, as a supervisor would do.
func supervised(t *testing.T, variant string) (m *member, next string) {
	t.Helper()
	m = newMember(t, os.Geteuid(), "", "THESEUS_TEST_RESTART=exit")
	next = m.extract(variant)
	m.arm(1, next)
	m.killAll()
	m.testDirs.rename(t, m.own.Next(next), m.path)
	return m, next
}

func (p testDirs) rename(t *testing.T, from, to string) {
	t.Helper()
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

// killAll kills the daemon and its watcher together, as systemd kills a control group.
func (m *member) killAll() {
	m.t.Helper()
	attempt := m.attempt()
	for _, pid := range m.processes("watch") {
		syscall.Kill(pid, syscall.SIGKILL)
	}
	m.awaitWatcherExit(attempt)
	attempt.Close()
	syscall.Kill(m.cmd.Process.Pid, syscall.SIGKILL)
	<-m.died
}

// heal runs the command that a unit or run script calls before each start.
func (m *member) heal() {
	m.t.Helper()
	m.output(m.t, m.own.Previous(), "heal", "--binary", m.path)
}

func (m *member) wantDeaths(want int, putBack bool) {
	m.t.Helper()
	v, err := m.verdict()
	if err != nil || v.Deaths != want || v.PutBack != putBack {
		m.t.Fatalf("the verdict is %+v, %v; want %d deaths, put back: %v", v, err, want, putBack)
	}
}

// recordDeaths records the first deaths of the attempt, as the watcher would.
func (m *member) recordDeaths(times int) {
	m.t.Helper()
	a, _, err := m.own.Records().Attempt()
	for n := 0; n < times && err == nil; n++ {
		_, _, err = m.own.Records().Judge(a, n, "it crashed")
	}
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *member) wantInstalled(want string) {
	m.t.Helper()
	if at := image(m.t, m.path); at != want {
		m.t.Fatalf("the installed binary is %s, want %s", at, want)
	}
}

// These daemons die before they lock the data directory, so only Heal can count them.
func TestHeal_CountsEarlyDeaths(t *testing.T) {
	m, next := supervised(t, "exit")
	for n := 1; n <= 3; n++ {
		m.wantInstalled(next)
		m.heal() // runs after the previous daemon has exited
		m.wantDeaths(n, n == 3)
	}
	m.wantInstalled(m.own.Image)
	m.start()
	m.awaitImage(m.own.Image)
	m.heal()
	m.wantDeaths(3, true)
	v, err := m.verdict()
	if err != nil || !strings.Contains(v.Reason, "died 3 times") {
		t.Errorf("the verdict is %+v, %v", v, err)
	}
}

// A death is counted either by the watcher or by Heal, not both.
func TestHeal_NoDoubleCount(t *testing.T) {
	m, next := supervised(t, "good 2")
	m.heal()
	m.wantDeaths(1, false) // the daemon that was killed with its watcher
	m.start()
	m.awaitImage(next)
	syscall.Kill(m.daemonPID(), syscall.SIGKILL)
	<-m.died
	until(t, "the watcher has counted", func() error {
		if v, err := m.verdict(); err != nil || v.Deaths != 2 {
			return fmt.Errorf("the verdict is %+v, %v\n%s", v, err, m.log)
		}
		return nil
	})
	m.heal()
	m.wantDeaths(2, false)

	m.start()
	m.awaitImage(next)
	m.killAll()
	m.heal()
	m.wantDeaths(3, true)
	m.wantInstalled(m.own.Image)
}

// The supervisor kills the watcher after it has recorded the exit, but before it writes the verdict.
func TestHeal_WatcherKilledMidWrite(t *testing.T) {
	m, next := supervised(t, "good 2")
	a, _, err := m.own.Records().Attempt()
	if err != nil {
		t.Fatal(err)
	}
	for n := 1; n <= 3; n++ {
		m.wantInstalled(next)
		e := struct {
			V       int    `json:"v"`
			Upgrade string `json:"upgrade"`
			Attempt int    `json:"attempt"`
			Kernel  string `json:"kernel"`
			Starts  int    `json:"starts"`
			Judged  int    `json:"judged"`
			Deaths  int    `json:"deaths"`
		}{V: SidecarVersion, Upgrade: a.Upgrade, Attempt: a.Number, Kernel: a.Kernel}
		if _, err := m.own.sidecars().Read("ends", &e); err != nil {
			t.Fatal(err)
		}
		e.Judged, e.Deaths = e.Starts+1, n
		if err := m.own.sidecars().Write("ends", e); err != nil {
			t.Fatal(err)
		}
		m.heal()
	}
	m.wantInstalled(m.own.Image)
	m.wantDeaths(3, true)
}

// The supervisor kills the watcher after it has restored the old binary, but before it writes the verdict.
func TestHeal_FinishesRestore(t *testing.T) {
	m, _ := supervised(t, "good 2")
	m.recordDeaths(3)
	if err := m.own.Restore(); err != nil {
		t.Fatal(err)
	}
	m.heal()
	m.wantInstalled(m.own.Image)
	m.wantDeaths(3, true)
}

// Deaths of the old binary do not count against a new one that has not run yet.
func TestHeal_IgnoresDeathsBeforeSwap(t *testing.T) {
	m, next := supervised(t, "good 2")
	m.testDirs.rename(t, m.path, m.own.Next(next))
	if err := m.own.Restore(); err != nil {
		t.Fatal(err)
	}
	m.recordDeaths(3)
	m.heal()
	m.wantDeaths(3, false)
}

// The watcher does not count a death that Heal has counted.
func TestWatcher_SkipsDeathCountedByHeal(t *testing.T) {
	m, _ := supervised(t, "good 2")
	a, _, err := m.own.Records().Attempt()
	if err != nil {
		t.Fatal(err)
	}
	m.heal()
	m.wantDeaths(1, false)
	for _, number := range []int{0, Unnumbered} {
		if v, judged, err := m.own.Records().Judge(a, number, "late"); judged || v.Deaths != 1 || err != nil {
			t.Errorf("daemon %d: %+v, judged %v, %v", number, v, judged, err)
		}
	}
	if v, judged, err := m.own.Records().Judge(a, 1, "the next one"); !judged || v.Deaths != 2 || err != nil {
		t.Errorf("%+v, judged %v, %v", v, judged, err)
	}
}

func TestHeal_IgnoresCleanStop(t *testing.T) {
	m, next := supervised(t, "good 2")
	m.heal()
	m.wantDeaths(1, false)
	for range 3 {
		m.start()
		m.awaitImage(next)
		syscall.Kill(m.daemonPID(), syscall.SIGTERM)
		<-m.died
		m.heal()
		m.wantDeaths(1, false)
	}
	m.heal() // this exit was not announced
	m.wantDeaths(2, false)
}

func TestHeal_IgnoresReboot(t *testing.T) {
	m, next := supervised(t, "good 2")
	a, _, err := m.own.Records().Attempt()
	if err != nil {
		t.Fatal(err)
	}
	a.Kernel = "an earlier boot"
	if err := m.own.Records().Begin(a); err != nil {
		t.Fatal(err)
	}
	m.heal()
	if v, err := m.verdict(); err != nil || v.Deaths != 0 {
		t.Fatalf("the verdict is %+v, %v", v, err)
	}
	for n := 1; n <= 3; n++ { // deaths after the reboot count, even without a watcher
		m.wantInstalled(next)
		m.heal()
		m.wantDeaths(n, n == 3)
	}
	m.wantInstalled(m.own.Image)
}

func TestHeal_RestoresUnexecutable(t *testing.T) {
	for name, spoil := range map[string]func(path string) error{
		"not a program": func(path string) error { return nil },
		"mode lost":     func(path string) error { return os.Chmod(path, 0o600) },
		"gone":          os.Remove,
	} {
		t.Run(name, func(t *testing.T) {
			m := newMember(t, os.Geteuid(), "", "THESEUS_TEST_RESTART=exit")
			next := m.extractBytes("not an executable")
			m.arm(1, next)
			m.killAll()
			m.testDirs.rename(t, m.own.Next(next), m.path)
			if err := spoil(m.path); err != nil {
				t.Fatal(err)
			}
			m.heal()
			m.wantInstalled(m.own.Image)
			v, err := m.verdict()
			if err != nil || !v.PutBack || !strings.Contains(v.Reason, "cannot be executed") {
				t.Errorf("the verdict is %+v, %v", v, err)
			}
			m.start()
			m.awaitImage(m.own.Image)
		})
	}
}

// Deaths of the old binary are never counted.
func TestHeal_IgnoresOldBinary(t *testing.T) {
	m := newMember(t, os.Geteuid(), "", "THESEUS_TEST_RESTART=exit")
	m.arm(1, m.extract("good 2"))
	m.killAll()
	for range 4 {
		m.heal()
		m.wantInstalled(m.own.Image)
	}
	if v, err := m.verdict(); err != nil || v.Deaths != 0 || v.PutBack {
		t.Errorf("the verdict is %+v, %v", v, err)
	}
}

// Heal changes nothing if a daemon is running, someone else has replaced the installed file, or no attempt is
// open.
func TestHeal_LeavesUnrelatedState(t *testing.T) {
	m, next := supervised(t, "good 2")
	m.start()
	m.awaitImage(next)
	for range 4 { // as if a second daemon were started beside the first
		m.heal()
	}
	if _, found, err := m.own.Records().Verdict(); found || err != nil {
		t.Errorf("a second start was counted as a death: %v", err)
	}
	m.killAll()

	byHandPath := m.write(t, "theseusd.new", "by hand")
	if err := os.Chmod(byHandPath, 0o600); err != nil { // not even executable
		t.Fatal(err)
	}
	m.testDirs.rename(t, m.path+".new", m.path)
	byHand := image(t, m.path)
	for range 4 {
		m.heal()
	}
	m.wantInstalled(byHand)

	if err := m.own.Records().Close(); err != nil {
		t.Fatal(err)
	}
	m.heal()
	m.wantInstalled(byHand)
}
