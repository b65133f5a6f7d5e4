package self

import (
	"context"
	"errors"
	"runtime/debug"
	"strings"
	"time"

	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// Process is the interface to the daemon, for draining and re-executing it.
type Process interface {
	// NextStart returns the problems that a re-execution would have with the current settings.
	NextStart() []string
	// PendingEdits returns those problems of NextStart that the running process does not have. They hold up
	// every re-execution.
	PendingEdits() []string

	// LeavingSoon tells the server whether LameDuck is about to be called.
	LeavingSoon(soon bool)
	// LameDuck keeps serving but asks clients to come back on new connections.
	LameDuck()
	// Recover undoes LameDuck.
	Recover()
	// Quiet waits until a restart would lose no request.
	Quiet(ctx context.Context) error
	// Reexec stops accepting, closes everything, calls swap, and executes the file at the binary's
	// path. It returns only if it fails before closing anything. After a later failure it
	// re-executes the current image.
	Reexec(ctx context.Context, swap func() error) error
}

// Watcher monitors this process during an attempt to run another binary.
type Watcher interface {
	// Leaving is called before the swap. quiet is how long this process may then go without a
	// heartbeat.
	Leaving(quiet time.Duration) error
}

// Exchange replaces the running process with another binary.
type Exchange struct {
	*node.Node
	Process Process
	Own     *binary.Own       // this member's binary on disk
	Watcher Watcher           // optional
	Launch  binary.Invocation // how the watcher restarts the daemon
}

// CheckSettings returns an error if the next process would not start with the settings, or could not apply them.
func (x Exchange) CheckSettings() error {
	if problems := x.Process.PendingEdits(); len(problems) > 0 {
		return errors.New(strings.Join(problems, "; "))
	}
	return nil
}

// leavingLimit bounds the time from Watcher.Leaving to the exec. It is generous, because exceeding
// it counts against the new binary.
const leavingLimit = 15 * time.Second

// Near does the slow preparations for this member's turn in advance, or undoes them if near is
// false.
func (x Exchange) Near(near bool) {
	x.Process.LeavingSoon(near)
	x.Own.Near(near, x.Launch)
}

// Arm prepares Swap for the given image, whose file must already be beside the running binary.
func (x Exchange) Arm(upgrade string, attempt int, image string, deadline time.Duration) error {
	err := x.Own.Arm(binary.Plan{
		Upgrade: upgrade, Member: x.Self.ID, Attempt: attempt, DataDir: x.DataDir,
		Image: image, Deadline: deadline, Start: x.Launch,
	})
	if err == nil {
		// The exec takes a millisecond for every 5 MiB that it frees, and clients wait meanwhile. So free the
		// unused pages now, during the drain.
		go debug.FreeOSMemory()
	}
	return err
}

// Armed returns the attempt that this member has prepared a swap for, or 0. After a reboot it
// returns 0, so that the swap is prepared again with a watcher that holds the sockets.
func (x Exchange) Armed(upgrade string) int {
	a, open, err := x.Own.Records().Attempt()
	if err != nil || !open || a.Upgrade != upgrade {
		return 0
	}
	if boot, err := binary.BootID(); err != nil || a.Kernel != boot {
		return 0
	}
	return a.Number
}

// PutBack reports whether the watcher reverted this member in an upgrade, and why.
func (x Exchange) PutBack(upgrade string) (reason string, was bool) {
	v, found, err := x.Own.Records().Verdict()
	if err != nil || !found || !v.PutBack || v.Upgrade != upgrade {
		return "", false
	}
	return v.Reason, true
}

// Swap executes the prepared binary. It does not return on success.
func (x Exchange) Swap(ctx context.Context) error { return x.leave(ctx, x.Own.Swap) }

// Restart re-executes the current binary. It does not return on success.
func (x Exchange) Restart(ctx context.Context) error {
	return x.leave(ctx, func() error { return nil })
}

// leave is the only way to a re-execution, so it has the last check of the settings.
func (x Exchange) leave(ctx context.Context, swap func() error) error {
	if err := x.CheckSettings(); err != nil {
		return err
	}
	x.Process.LameDuck() // call it again in case this process has not drained
	if x.Watcher != nil {
		// From here on, the watcher judges the next binary.
		if err := x.Watcher.Leaving(leavingLimit); err != nil {
			x.Log.Warn("could not notify the watcher that this process exits", "error", err) // not fatal: the watcher still detects the exit
		}
	}
	return x.Process.Reexec(ctx, swap)
}
