package self

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/self/binary"
	"github.com/theseusd/theseus/upgrader/stage"
)

// The code in catchup*.go recovers a member whose store has stopped and that therefore cannot follow the upgrade
// record. If the member's version cannot read what the others wrote, it fetches their release from one of
// them, provided that a trusted key signed the release. The stopped member cannot write to the log, so
// another member claims the turn on its behalf. The decisions are in catchup_table.go.

// CatchupStore is this member's stopped store.
type CatchupStore interface {
	// Replaced reports whether the member must discard its records and copy the others'.
	Replaced() bool
	// AwaitsPerson reports whether only an operator can recover the member.
	AwaitsPerson() bool
	// DiskRecovered returns nil if a disk error stopped the store and the disk accepts writes again.
	DiskRecovered() error
}

// CatchupExchange restarts this process or swaps its binary. Restart and Swap return only on failure.
type CatchupExchange interface {
	CheckSettings() error
	Restart(ctx context.Context) error
	// Arm prepares Swap for the extracted binary with this image.
	Arm(upgrade string, attempt int, image string, deadline time.Duration) error
	Swap(ctx context.Context) error
	// PutBack reports whether the watcher reverted this upgrade on this member, and why.
	PutBack(upgrade string) (reason string, was bool)
}

// CatchupExaminer tests the release of another member.
type CatchupExaminer interface {
	// TryExecutable calls layOut to put a binary of this version on disk, and does its trial run.
	TryExecutable(ctx context.Context, version, upgrade string, layOut func() (path string, err error)) preflight.TrialResult
	// Limit returns the timeout of a trial run.
	Limit() time.Duration
}

// Follower recovers a member whose store has stopped. It is not safe for concurrent use.
type Follower struct {
	*node.Node
	Stopped  CatchupStore
	Releases *Releases
	Exchange CatchupExchange
	Examiner CatchupExaminer

	trialResult trialResult // of the last release tested
}

// trialResult caches a release's trial run. A stopped store's records do not change, so the result stays
// valid.
type trialResult struct {
	image    string
	findings []string
	retryAt  time.Time // when to repeat a failed run, whose cause may be temporary
}

// The delay before a failed trial run is repeated is retryFactor times its duration, to limit the load on the
// host. The delay is capped, because the run may have failed only from a lost connection.
const (
	retryFactor   = 20
	maxRetryDelay = 5 * time.Minute
)

// GoOn tries to recover the member. It returns only if there is nothing to do or the recovery failed; the
// caller retries a few seconds later.
func (f *Follower) GoOn(ctx context.Context, p ledger.Picture) error {
	s, err := f.observe(ctx)
	if err != nil {
		return err
	}
	switch rollout.Decide(catchupRows(), s) {
	case resync:
		f.Log.Warn("restarting to copy the records of the other members")
		return f.Exchange.Restart(ctx)
	case waitForSpace:
		return fmt.Errorf("continue after the disk failed: %s", s.full)
	case restart:
		f.Log.Info("the disk that stopped the store accepts writes again: restarting")
		return f.Exchange.Restart(ctx)
	case skipToo:
		f.Log.Warn("the other members have skipped the log entry at which this one stopped: restarting to skip it too")
		return f.Exchange.Restart(ctx)
	case takeRelease:
		return f.takeRelease(ctx, p)
	}
	return nil
}

// minFreeSpace is the number of bytes that must be free before a member restarts after a full disk.
const minFreeSpace = 16 << 20

func (f *Follower) observe(ctx context.Context) (s catchupSituation, err error) {
	s = catchupSituation{replaced: f.Stopped.Replaced(), operator: f.Stopped.AwaitsPerson(), disk: f.Stopped.DiskRecovered() == nil}
	if found := binary.Room(f.DataDir, minFreeSpace); found != nil {
		s.full = found.String()
	}
	if !s.replaced && !s.operator && !s.disk {
		s.skipped, err = f.Cluster.SkipWithOthers(ctx)
	}
	return s, err
}

// takeRelease recovers a member that has stopped at data that only a later version can read. It downloads the
// release that its peers run, asks a peer to claim the turn, and swaps the binary. The version rules do not
// apply, because the cluster's records supersede the member's own.
func (f *Follower) takeRelease(ctx context.Context, p ledger.Picture) error {
	if err := f.Exchange.CheckSettings(); err != nil { // the swap would refuse too, but only after a turn has been claimed
		return fmt.Errorf("catch up: %w", err)
	}
	f.Loop.Busy(f.Examiner.Limit() + stage.AttestLimit)
	peer, o, err := f.Releases.Find(ctx, p)
	if err != nil {
		return fmt.Errorf("catch up: %w", err)
	}
	if reason, was := f.Exchange.PutBack(o.Upgrade); was {
		return fmt.Errorf("%s was reverted on this member (%s): replace the binary by hand", o.Version, reason)
	}
	if f.trialResult.image != o.Image || len(f.trialResult.findings) > 0 && time.Now().After(f.trialResult.retryAt) {
		f.trialResult = f.test(ctx, peer, o)
	}
	if len(f.trialResult.findings) > 0 {
		return &model.Problem{Kind: model.Conflict, Messages: f.trialResult.findings}
	}
	return f.swap(ctx, peer, o)
}

func (f *Follower) test(ctx context.Context, peer string, o Offer) trialResult {
	began := time.Now()
	t := f.Examiner.TryExecutable(ctx, o.Version, o.Upgrade, func() (string, error) { return f.Releases.Take(ctx, peer, o.Image) })
	return trialResult{o.Image, t.Findings, time.Now().Add(min(retryFactor*time.Since(began), maxRetryDelay))}
}

// swap has a peer claim this member's turn, and swaps the binary.
func (f *Follower) swap(ctx context.Context, peer string, o Offer) error {
	attempt, err := f.Releases.Claim(ctx, peer, o)
	if err != nil {
		return err
	}
	if err := f.Exchange.Arm(o.Upgrade, attempt, o.Image, o.Deadline); err != nil {
		f.trialResult = trialResult{} // the downloaded binary may be damaged or missing
		return err
	}
	f.Log.Info("catching up with the cluster", "version", o.Version, "image", o.Image, "from", peer)
	if err := f.Releases.Keep(o); err != nil {
		f.Log.Warn("could not save the signature of the release", "error", err)
	}
	return f.Exchange.Swap(ctx)
}
