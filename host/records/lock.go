package records

import (
	"context"
	"time"

	"github.com/theseusd/theseus/host/disk"
)

func (s Service) LockSwitch(ctx context.Context, limit time.Duration) (unlock func(), err error) {
	return disk.Lock(ctx, s.File(switchLock), limit, s.Name+" is being switched to another version, or restarted")
}

func (s Service) LockInstall(ctx context.Context, limit time.Duration) (unlock func(), err error) {
	return disk.Lock(ctx, s.File(installLock), limit, "a package of "+s.Name+" is being unpacked")
}

// LockAll takes the locks that block both installs and switches between trees. It waits at most switchWait
// for a running switch.
func (s Service) LockAll(ctx context.Context, switchWait time.Duration) (unlock func(), err error) {
	unlockInstall, err := s.LockInstall(ctx, InstallWait)
	if err != nil {
		return nil, err
	}
	unlockSwitch, err := s.LockSwitch(ctx, switchWait)
	if err != nil {
		unlockInstall()
		return nil, err
	}
	return func() { unlockSwitch(); unlockInstall() }, nil
}
