package upgrader

import (
	"context"
	"time"

	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/self"
	"github.com/theseusd/theseus/upgrader/stage"
)

// The code in cleanup*.go reconciles this member's disk with the upgrade record. It deletes binaries and
// packages that the record no longer refers to, and installs the CLI that matches the running
// release. It never changes the record.

// cleaner runs one member's chores. Only Dropped is safe for concurrent use.
type cleaner struct {
	*self.Job
	uploads *stage.Receiver
	root    *self.RootWatcher

	compacted string // the upgrade whose chunks were compacted away
	swept     string // the state of the records at the last sweep
}

// diskLimit is the time allowed for the chores; a disk may be slow.
const diskLimit = 5 * time.Minute

// Clean runs the chores, each of which may be repeated. acted is true if the log was compacted; the caller must then reread the record.
func (c *cleaner) Clean(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	c.Loop.Busy(diskLimit)
	defer c.Loop.Busy(0)
	for _, chore := range []func(context.Context, ledger.Picture) error{
		c.disarm, c.Sweep, c.uploads.Sweep, c.Releases.KeepRunning, c.Candidate.KeepCopy, c.root.Keep, c.matchCLI,
	} {
		if err := chore(ctx, p); err != nil {
			return false, err
		}
	}
	return c.cleanLog(ctx, p)
}
