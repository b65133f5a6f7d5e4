package binary

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/os/durable"
)

// This file provides the file locks that allow one daemon per data directory and one watcher
// per attempt. A lock is released when its process exits.

// LockedError reports that another daemon has locked the data directory.
type LockedError struct {
	Dir string
	PID int // of the holder; 0 if not written yet
}

func (e *LockedError) Error() string {
	return fmt.Sprintf("data directory %s is in use by process %d", e.Dir, e.PID)
}

// LockDataDir locks the data directory, or returns a *LockedError. The lock is released when the file's last
// descriptor is closed, so keep it open and pass it on at Exec.
func LockDataDir(dir string) (*os.File, error) {
	f, err := os.OpenFile(lockPath(dir), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock the data directory: %w", err)
	}
	if err := tryLock(f, dir); err != nil {
		f.Close()
		return nil, err
	}
	if err := writePID(f); err != nil {
		f.Close()
		return nil, fmt.Errorf("lock data directory %s: %w", dir, err)
	}
	return f, nil
}

// LockedDirOf returns the data directory of an open lock, such as one that was inherited across an exec.
func LockedDirOf(lock *os.File) (string, error) {
	path, err := os.Readlink("/proc/self/fd/" + strconv.Itoa(int(lock.Fd())))
	if err != nil {
		return "", fmt.Errorf("find the locked data directory: %w", err)
	}
	return filepath.Dir(path), nil
}

func lockPath(dir string) string { return filepath.Join(dir, "lock") }

// tryLock retries as long as the lock file holds no live process's pid, because a watcher may hold the lock
// briefly to probe it.
func tryLock(f *os.File, dir string) error {
	const maxTries, pause = 400, 25 * time.Millisecond // 10 s: the watcher may be descheduled while it holds the lock
	for n := 0; ; n++ {
		err := Flock(f, unix.LOCK_EX|unix.LOCK_NB)
		if err == nil {
			return nil
		}
		if !errors.Is(err, unix.EWOULDBLOCK) {
			return fmt.Errorf("lock data directory %s: %w", dir, err)
		}
		pid := readPID(f)
		if ProcessAlive(pid) || n == maxTries {
			return &LockedError{Dir: dir, PID: pid}
		}
		time.Sleep(pause)
	}
}

// LockHolder returns the process that has locked the data directory. pid is 0 if the holder has not written it
// yet.
func LockHolder(dir string) (pid int, held bool, err error) {
	f, err := os.Open(lockPath(dir))
	if errors.Is(err, os.ErrNotExist) {
		return 0, false, nil
	}
	if err != nil {
		return 0, false, fmt.Errorf("inspect the lock of the data directory: %w", err)
	}
	defer f.Close()
	// A shared lock detects an exclusive one, and is released when f is closed.
	err = Flock(f, unix.LOCK_SH|unix.LOCK_NB)
	if errors.Is(err, unix.EWOULDBLOCK) {
		return readPID(f), true, nil
	}
	return 0, false, err
}

// writePID overwrites before it truncates, so that a restart on a full disk needs no new block.
func writePID(f *os.File) error {
	n, err := f.WriteAt([]byte(strconv.Itoa(os.Getpid())+"\n"), 0)
	if err != nil {
		return err
	}
	if err := f.Truncate(int64(n)); err != nil {
		return err
	}
	return f.Sync()
}

func readPID(f *os.File) int {
	raw := make([]byte, 32)
	n, _ := f.ReadAt(raw, 0)
	pid, err := strconv.Atoi(string(bytes.TrimSpace(raw[:n])))
	if err != nil {
		return 0
	}
	return pid
}

// ProcessAlive reports whether there is a process with this pid.
func ProcessAlive(pid int) bool {
	return pid > 0 && !errors.Is(unix.Kill(pid, 0), unix.ESRCH)
}

// Flock calls flock(2) on f.
func Flock(f *os.File, how int) error { return durable.Flock(f, how) }
