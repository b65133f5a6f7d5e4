package durable

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
)

// ErrLocked means that another process holds the lock of a file.
var ErrLocked = errors.New("another process has held it")

// Lock takes an exclusive lock on f, waiting until ctx ends or the limit has passed. Closing f releases the lock.
func Lock(ctx context.Context, f *os.File, limit time.Duration) error {
	late := time.Now().Add(limit)
	for pause := time.Millisecond; ; pause = min(2*pause, 10*time.Millisecond) {
		switch err := Flock(f, syscall.LOCK_EX|syscall.LOCK_NB); {
		case err == nil:
			return nil
		case !errors.Is(err, syscall.EWOULDBLOCK):
			return fmt.Errorf("lock %s: %w", f.Name(), err)
		case ctx.Err() != nil:
			return ctx.Err()
		case !time.Now().Before(late):
			return fmt.Errorf("lock %s: %w for %s: stop that process and try again", f.Name(), ErrLocked, limit)
		}
		time.Sleep(pause)
	}
}

// Flock calls flock(2) on f.
func Flock(f *os.File, how int) error {
	raw, err := f.SyscallConn()
	if err != nil {
		return err
	}
	if e := raw.Control(func(fd uintptr) { err = syscall.Flock(int(fd), how) }); e != nil {
		return e
	}
	return err
}
