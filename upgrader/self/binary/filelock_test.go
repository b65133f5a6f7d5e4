package binary

import (
	"errors"
	"os"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// A watcher may be descheduled while it probes the lock. The start must wait for it, because a failed start
// would count as a death of the new build.
func TestDataDir_WaitsForSlowProbe(t *testing.T) {
	dir := t.TempDir()
	watcher, err := os.Create(lockPath(dir))
	if err != nil {
		t.Fatal(err)
	}
	if err := Flock(watcher, unix.LOCK_SH|unix.LOCK_NB); err != nil {
		t.Fatal(err)
	}
	closed := make(chan error, 1)
	time.AfterFunc(1500*time.Millisecond, func() { closed <- watcher.Close() })
	f, err := LockDataDir(dir)
	if err := errors.Join(err, <-closed); err != nil {
		t.Fatal(err)
	}
	if err := f.Close(); err != nil {
		t.Error(err)
	}
}

func TestDataDir_ReportsHolder(t *testing.T) {
	dir := t.TempDir()
	f, err := LockDataDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var held *LockedError
	if _, err := LockDataDir(dir); !errors.As(err, &held) || held.PID != os.Getpid() {
		t.Errorf("locked twice: %v", err)
	}
	if pid, locked, err := LockHolder(dir); pid != os.Getpid() || !locked || err != nil {
		t.Errorf("the holder is %d, %v, %v", pid, locked, err)
	}
	f.Close()
	if _, locked, err := LockHolder(dir); locked || err != nil {
		t.Errorf("Holder after Close: %v, %v", locked, err)
	}
	if f, err = LockDataDir(dir); err != nil {
		t.Fatal(err)
	}
	f.Close()
}

// A start must wait for a watcher that briefly probes the lock.
func TestDataDir_WaitsForProbe(t *testing.T) {
	dir := t.TempDir()
	probe, err := os.Create(lockPath(dir))
	if err != nil {
		t.Fatal(err)
	}
	if err := Flock(probe, syscall.LOCK_SH); err != nil {
		t.Fatal(err)
	}
	time.AfterFunc(50*time.Millisecond, func() { probe.Close() })
	f, err := LockDataDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	f.Close()
}
