package catchup

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/binary"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/table"
	"github.com/theseusd/theseus/upgrader/trial"
)

// Store is that of this member, which has stopped.
type Store interface {
	// Replaced reports whether the records of the others count and its own do not.
	Replaced() bool
	// AwaitsPerson reports whether nothing that this member can do has it go on.
	AwaitsPerson() bool
	// DiskRecovered returns nil if it was the disk, and that takes writes again.
	DiskRecovered() error
}

// Exchange is how this process becomes another one. What succeeds does not come back.
type Exchange interface {
	Restart(ctx context.Context) error
	// Arm makes the executable with an image ready for Swap, which lies beside the one that runs.
	Arm(upgrade string, attempt int, image string, deadline time.Duration) error
	Swap(ctx context.Context) error
	// PutBack returns why this member was reverted from an upgrade by its watcher, if it was.
	PutBack(upgrade string) (reason string, was bool)
}

// Follower has a member go on whose store has stopped. One goroutine calls it.
type Follower struct {
	Store    Store
	Releases *Releases
	Exchange Exchange
	// SkipWithOthers has the next start skip the entry at which the store has stopped, if a
	// majority of the others has.
	SkipWithOthers func(context.Context) (bool, error)
	// TryExecutable makes the trial run of the executable of a version, which is laid out for it.
	TryExecutable func(ctx context.Context, version, upgrade string, layOut func() (path string, err error)) trial.Result
	// Busy is called before what may take as long as a fetch and a trial run.
	Busy func()
	Log  *slog.Logger

	tested tested // the last release
}

// tested is what came of the trial run of a release. A store that has stopped holds the same records
// the next time.
type tested struct {
	image    string
	findings []string
	again    time.Time // when one that has failed is tested again: what this machine lacked may be there
}

// This machine does other work: the rest after a test that failed is so much longer than that, up to a
// limit, since a connection that was lost fails it too.
const (
	restFactor  = 20
	longestRest = 5 * time.Minute
)

// GoOn does what this member can do by itself. It comes back only when that is nothing, or
// has failed: then it is called again some seconds later.
func (f *Follower) GoOn(ctx context.Context, p ledger.Picture) error {
	s, err := f.look(ctx)
	if err != nil {
		return err
	}
	switch table.Decide(rows(), s) {
	case takeRecords:
		f.Log.Warn("starting again with the records of the other members")
		return f.Exchange.Restart(ctx)
	case waitForRoom:
		return fmt.Errorf("continue after the disk failed: %s", s.full)
	case beginAnew:
		f.Log.Info("the disk that stopped the store accepts writes again: restarting")
		return f.Exchange.Restart(ctx)
	case skipToo:
		f.Log.Warn("the other members have skipped the log entry at which this one stopped: starting again to do the same")
		return f.Exchange.Restart(ctx)
	case takeRelease:
		return f.takeRelease(ctx, p)
	}
	return nil
}

// roomToGoOn is how many bytes must be free before a member whose disk was full
// begins anew.
const roomToGoOn = 16 << 20

func (f *Follower) look(ctx context.Context) (s situation, err error) {
	s = situation{replaced: f.Store.Replaced(), person: f.Store.AwaitsPerson(), disk: f.Store.DiskRecovered() == nil}
	if found := binary.Room(f.Releases.DataDir, roomToGoOn); found != nil {
		s.full = found.String()
	}
	if !s.replaced && !s.person && !s.disk {
		s.skipped, err = f.SkipWithOthers(ctx)
	}
	return s, err
}

// takeRelease is what a member does that met what only a later version reads: take the
// release that its peers run, have the turn claimed, swap, and go on in a version that can
// read what this one cannot. It is not judged by the version rules: of its records nothing
// outlives the cluster's.
func (f *Follower) takeRelease(ctx context.Context, p ledger.Picture) error {
	f.Busy()
	peer, o, err := f.Releases.Find(ctx, p)
	if err != nil {
		return fmt.Errorf("catch up: %w", err)
	}
	if reason, was := f.Exchange.PutBack(o.Upgrade); was {
		return fmt.Errorf("%s was reverted on this member (%s): replace the binary by hand", o.Version, reason)
	}
	if f.tested.image != o.Image || len(f.tested.findings) > 0 && time.Now().After(f.tested.again) {
		f.tested = f.test(ctx, peer, o)
	}
	if len(f.tested.findings) > 0 {
		return &model.Problem{Kind: model.Conflict, Messages: f.tested.findings}
	}
	return f.swap(ctx, peer, o)
}

func (f *Follower) test(ctx context.Context, peer string, o Offer) tested {
	began := time.Now()
	t := f.TryExecutable(ctx, o.Version, o.Upgrade, func() (string, error) { return f.Releases.Take(ctx, peer, o.Image) })
	return tested{o.Image, t.Findings, time.Now().Add(min(restFactor*time.Since(began), longestRest))}
}

// swap has the turn of this member claimed, and takes it.
func (f *Follower) swap(ctx context.Context, peer string, o Offer) error {
	attempt, err := f.Releases.Claim(ctx, peer, o)
	if err != nil {
		return err
	}
	if err := f.Exchange.Arm(o.Upgrade, attempt, o.Image, o.Deadline); err != nil {
		f.tested = tested{} // it may be damaged, or gone
		return err
	}
	f.Log.Info("catching up with the cluster", "version", o.Version, "image", o.Image, "from", peer)
	if err := f.Releases.Keep(o); err != nil {
		f.Log.Warn("could not keep the signature of the release", "error", err)
	}
	return f.Exchange.Swap(ctx)
}
