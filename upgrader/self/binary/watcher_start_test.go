package binary

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Resume must not start a second watcher, which would delay the daemon's start after a swap.
func TestResume_OnlyWithoutWatcher(t *testing.T) {
	path := filepath.Join(t.TempDir(), "theseusd") // there is no previous binary, so starting a watcher fails
	records := AttemptsBeside(path)
	if err := records.Begin(Attempt{V: SidecarVersion, Upgrade: "u", Number: 1}); err != nil {
		t.Fatal(err)
	}
	if err := ResumeWatcher(path); err == nil {
		t.Error("Resume did not start the missing watcher")
	}
	record, err := os.Open(records.Path()) // locked below, as a watcher would
	if err != nil {
		t.Fatal(err)
	}
	defer record.Close()
	if err := Flock(record, unix.LOCK_EX|unix.LOCK_NB); err != nil {
		t.Fatal(err)
	}
	if err := ResumeWatcher(path); err != nil {
		t.Errorf("Resume started a second watcher: %v", err)
	}
}

// Without a timeout, the member's main loop would wait forever for the intermediate process.
func TestWaitOrKill_Timeout(t *testing.T) {
	between := exec.Command(os.Args[0])
	between.Env = append(os.Environ(), lockDirEnv+"="+t.TempDir())
	if err := between.Start(); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(between.Process.Pid, syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if err := waitOrKill(between, time.Millisecond); err == nil || !strings.Contains(err.Error(), "did not end within 1ms: signal: killed") {
		t.Errorf("waitOrKill = %v", err)
	}
}
