package host

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/model"
)

// installWait is how long an install or prune waits for another one.
const installWait = 30 * time.Minute

// lock locks a lock file, waiting until ctx ends or the limit has passed. The lock is released when this
// process exits. If the limit passes, the error is a model.Conflict whose text is the busy argument.
func lock(ctx context.Context, path string, limit time.Duration, busy string) (unlock func(), err error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, fmt.Errorf("lock the service: %w", err)
	}
	late := time.Now().Add(limit)
	for pause := time.Millisecond; ; pause = min(2*pause, 20*time.Millisecond) {
		switch err = unix.Flock(int(f.Fd()), unix.LOCK_EX|unix.LOCK_NB); {
		case err == nil:
			return func() {
				unix.Flock(int(f.Fd()), unix.LOCK_UN) // a forked child shares the descriptor until its exec
				f.Close()
			}, nil
		case !errors.Is(err, unix.EWOULDBLOCK):
			err = fmt.Errorf("lock %s: %w", path, err)
		case ctx.Err() != nil:
			err = fmt.Errorf("%s: %w", busy, ctx.Err())
		case time.Now().After(late):
			err = model.Problemf(model.Conflict, "%s: try again when that has ended", busy)
		default:
			time.Sleep(pause)
			continue
		}
		f.Close()
		return nil, err
	}
}

func (s service) lockSwitch(ctx context.Context, limit time.Duration) (unlock func(), err error) {
	return lock(ctx, s.file(switchLock), limit, s.name+" is being switched to another version, or restarted")
}

func (s service) lockInstall(ctx context.Context, limit time.Duration) (unlock func(), err error) {
	return lock(ctx, s.file(installLock), limit, "a package of "+s.name+" is being unpacked")
}

// lockAll takes the locks that block both installs and switches between trees. It waits at most switchWait
// for a running switch.
func (s service) lockAll(ctx context.Context, switchWait time.Duration) (unlock func(), err error) {
	unlockInstall, err := s.lockInstall(ctx, installWait)
	if err != nil {
		return nil, err
	}
	unlockSwitch, err := s.lockSwitch(ctx, switchWait)
	if err != nil {
		unlockInstall()
		return nil, err
	}
	return func() { unlockSwitch(); unlockInstall() }, nil
}
