package binary

import (
	"context"
	"errors"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

const BusyPause = 10 * time.Millisecond

// Pause sleeps for d. It returns false if ctx is done first.
func Pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// Interrupted reports whether a theseusd child was killed by a signal before main installed its handlers.
// Such a child has done nothing yet and may be restarted. Blocking the signal would not help, because Go
// unblocks it at startup.
func Interrupted(err error) bool {
	var ended *exec.ExitError
	if !errors.As(err, &ended) {
		return false
	}
	status, ok := ended.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && slices.Contains([]syscall.Signal{unix.SIGHUP, unix.SIGINT, unix.SIGTERM}, status.Signal())
}

// TransientError reports whether a start failed because of a transient resource shortage.
func TransientError(err error) bool {
	for _, e := range []error{unix.EAGAIN, unix.ENOMEM, unix.EMFILE, unix.ENFILE, unix.ETXTBSY} {
		if errors.Is(err, e) {
			return true
		}
	}
	return false
}
