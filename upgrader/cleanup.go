package upgrader

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// The code in cleanup*.go reconciles this member's disk with the upgrade record. It deletes binaries and
// packages that the record no longer refers to, and installs the CLI that matches the running
// release. It never changes the record.

// CleanupStore is this member's store.
type CleanupStore interface {
	ledger.Records
	Archives() (digests []string, err error)
	DropArchive(digest string) error
}

// CleanupCluster is the cluster access that a Cleaner needs.
type CleanupCluster interface {
	// ReadIndex waits until the local store has every write committed before the call.
	ReadIndex(ctx context.Context) error
	// Compact drops all but the last log entries, including the stubs of package chunks.
	Compact(ctx context.Context, trailing uint64) error
}

// CleanupProcess is the daemon's process.
type CleanupProcess interface {
	// Recover resumes normal service after a drain.
	Recover()
}

// Chore reconciles one resource with the record. It must be idempotent.
type Chore func(context.Context, ledger.Picture) error

// CleanupConfig holds a Cleaner's dependencies.
type CleanupConfig struct {
	Self    model.Member
	Own     *binary.Own // this member's binary
	Store   CleanupStore
	Cluster CleanupCluster
	Process CleanupProcess

	// Others are the chores of other packages that keep files.
	Others []Chore
	// Receiving reports whether this member is receiving the package.
	Receiving func(digest string) bool
	// Package opens this member's copy of a package.
	Package func(context.Context, model.Archive) (*staging.Package, error)
	// Busy tells the loop's watchdog how long the next step may take.
	Busy func(time.Duration)
	Log  *slog.Logger
}

// Cleaner runs one member's chores. Only Dropped is safe for concurrent use.
type Cleaner struct {
	CleanupConfig
	compacted string // the upgrade whose chunks were compacted away
	swept     string // the state of the records at the last sweep
}

// NewCleaner returns a Cleaner.
func NewCleaner(c CleanupConfig) *Cleaner { return &Cleaner{CleanupConfig: c} }

// diskLimit is the time allowed for the chores; a disk may be slow.
const diskLimit = 5 * time.Minute

// Clean runs the chores. acted is true if the log was compacted; the caller must then reread the record.
func (c *Cleaner) Clean(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	c.Busy(diskLimit)
	defer c.Busy(0)
	for _, chore := range c.chores() {
		if err := chore(ctx, p.Daemon()); err != nil {
			return false, err
		}
	}
	return c.cleanLog(ctx, p)
}

func (c *Cleaner) chores() []Chore {
	return slices.Concat([]Chore{c.disarm, c.Sweep}, c.Others, []Chore{c.matchCLI})
}
