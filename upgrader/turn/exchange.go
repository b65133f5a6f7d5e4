package turn

import (
	"context"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/upgrader/binary"
	"github.com/theseusd/theseus/upgrader/binary/attempt"
	"github.com/theseusd/theseus/upgrader/binary/launch"
)

// Process is the daemon around the upgrader: what it takes to leave the port
// and become another image.
type Process interface {
	// LeavingSoon says that LameDuck is near, or not any more.
	LeavingSoon(soon bool)
	// LameDuck keeps serving but asks clients to come back on new connections.
	LameDuck()
	// Recover undoes LameDuck.
	Recover()
	// Quiet returns when nothing is in flight that would be lost.
	Quiet(ctx context.Context) error
	// Reexec parks accepting, closes everything, runs swap and becomes the image
	// at the path of the binary. It returns only if nothing was closed yet;
	// later failures put the process back into the current image.
	Reexec(ctx context.Context, swap func() error) error
}

// Watcher follows this process through an attempt at another executable.
type Watcher interface {
	// Leaving is said before the swap; the rest of this image takes at most quiet.
	Leaving(quiet time.Duration) error
}

// Exchange is how this process becomes that of another executable.
type Exchange struct {
	Process Process
	Own     *binary.Own  // this member's executable on disk
	Watcher Watcher      // nil: nobody watches
	Launch  launch.Start // how to start the daemon again, for the watcher
	Member  string       // id of this one
	DataDir string
	Log     *slog.Logger
}

// leavingLimit is how long an image may take from there to its end: long, since the next
// one is replaced for it.
const leavingLimit = 15 * time.Second

// Near has what takes time done before the turn of this member, or undone when that is not near any more.
func (x Exchange) Near(near bool) {
	x.Process.LeavingSoon(near)
	x.Own.Near(near, x.Launch)
}

// Arm makes the executable with an image ready for Swap, which lies beside the one that runs.
func (x Exchange) Arm(upgrade string, attempt int, image string, deadline time.Duration) error {
	return x.Own.Arm(binary.Plan{
		Upgrade: upgrade, Member: x.Member, Attempt: attempt, DataDir: x.DataDir,
		Image: image, Deadline: deadline, Start: x.Launch,
	})
}

// Armed returns the attempt at an upgrade that this member is ready to swap for, or 0. After a
// reboot it is 0: the swap is prepared again, with a watcher that holds the sockets.
func (x Exchange) Armed(upgrade string) int {
	a, open, err := x.Own.Records().Attempt()
	if err != nil || !open || a.Upgrade != upgrade {
		return 0
	}
	if boot, err := attempt.Boot(); err != nil || a.Kernel != boot {
		return 0
	}
	return a.Number
}

// PutBack returns why the watcher put this member back from an upgrade, if it did.
func (x Exchange) PutBack(upgrade string) (reason string, was bool) {
	v, found, err := x.Own.Records().Verdict()
	if err != nil || !found || !v.PutBack || v.Upgrade != upgrade {
		return "", false
	}
	return v.Reason, true
}

// Swap becomes the executable that was prepared. It does not return when it succeeds.
func (x Exchange) Swap(ctx context.Context) error { return x.leave(ctx, x.Own.Swap) }

// Restart begins a new life of the same image. It does not return when it succeeds.
func (x Exchange) Restart(ctx context.Context) error {
	return x.leave(ctx, func() error { return nil })
}

func (x Exchange) leave(ctx context.Context, swap func() error) error {
	x.Process.LameDuck() // a life that begins here has not done it yet
	if x.Watcher != nil {
		// From here on it is the next image that counts.
		if err := x.Watcher.Leaving(leavingLimit); err != nil {
			x.Log.Warn("notify the watcher that this process exits", "error", err) // it watches for deaths all the same
		}
	}
	return x.Process.Reexec(ctx, swap)
}
