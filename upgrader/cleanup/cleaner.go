package cleanup

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/upgrader/binary"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Store is that of this member.
type Store interface {
	ledger.Records
	Archives() (digests []string, err error)
	DropArchive(digest string) error
}

// Cluster is what a Cleaner asks of the member's place in the cluster.
type Cluster interface {
	// ReadIndex returns when the local store is as new as the cluster was at the call.
	ReadIndex(ctx context.Context) error
	// Compact drops the log but for its last entries, and with it the stubs of archives.
	Compact(ctx context.Context, trailing uint64) error
}

// Process is the daemon around.
type Process interface {
	// Recover has it serve as ever, after a drain.
	Recover()
}

// Chore brings one thing in line with the record. It may be done again, and does nothing
// when there is nothing to do.
type Chore func(context.Context, ledger.Picture) error

// Config is what a Cleaner is made of.
type Config struct {
	Self    model.Member
	Own     *binary.Own // this member's executable on disk
	Store   Store
	Cluster Cluster
	Process Process

	// Others are the chores of those that keep files of their own.
	Others []Chore
	// Receiving reports whether an archive is on its way in here.
	Receiving func(digest string) bool
	// Package opens this member's own copy of an archive.
	Package func(context.Context, model.Archive) (*staging.Package, error)
	// Busy receives how long what follows may take.
	Busy func(time.Duration)
	Log  *slog.Logger
}

// Cleaner does the chores of one member. Dropped may be called at any time, all else by one
// goroutine.
type Cleaner struct {
	Config
	compacted string // the upgrade whose chunks were compacted away
	swept     string // for which records the directory of the binary was swept
}

// New makes a Cleaner.
func New(c Config) *Cleaner { return &Cleaner{Config: c} }

// diskLimit is how long the chores may take: a disk may be slow.
const diskLimit = 5 * time.Minute

// Clean does the chores. It acted if the log was compacted: then the record is looked at
// again before anything else.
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
