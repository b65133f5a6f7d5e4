package durable

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"
)

// reserveTimeout is how long to wait for another writer of the same file.
const reserveTimeout = time.Minute

// reserve locks the temporary file tmp against other writers.
func reserve(tmp string) (release func() error, err error) {
	for {
		f, err := openLocked(tmp, os.O_RDONLY, os.O_RDWR)
		if err != nil {
			return nil, err
		}
		if stillNamed(f, tmp) {
			return f.Close, nil
		}
		f.Close()
	}
}

// openLocked opens and locks a file, trying each open mode in order. Read-only is preferred, because a binary
// that is open for writing cannot be executed. NFS requires write access for the lock.
func openLocked(name string, modes ...int) (f *os.File, err error) {
	for _, mode := range modes {
		if f, err = os.OpenFile(name, mode|os.O_CREATE, 0o600); err != nil {
			return nil, err
		}
		if err = Lock(context.Background(), f, reserveTimeout); err == nil {
			return f, nil
		}
		f.Close()
		if !errors.Is(err, syscall.EBADF) {
			break
		}
	}
	return nil, err
}

// stillNamed reports whether name still refers to f. The previous lock holder may have renamed or removed it.
func stillNamed(f *os.File, name string) bool {
	opened, err := f.Stat()
	if err != nil {
		return false
	}
	current, err := os.Stat(name)
	return err == nil && os.SameFile(opened, current)
}
