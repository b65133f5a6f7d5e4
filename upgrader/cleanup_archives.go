package upgrader

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// trailing is the number of log entries kept for slightly lagging members.
const trailing = 64

// cleanLog compacts the log once a package's chunks are stored, and deletes packages that the record no
// longer refers to. It does nothing during a data migration or while members restart, because each member
// would otherwise compact at startup and delay the others.
func (c *cleaner) cleanLog(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	if migrating(p) || restarting(p.Staged()) {
		return false, nil
	}
	if up := p.Default(); up != nil && c.compacted != up.ID && !slices.ContainsFunc(p.Runs, restarting) {
		err := c.Cluster.Compact(ctx, trailing)
		if err == nil {
			c.compacted = up.ID
		}
		return true, err
	}
	return c.dropArchives(ctx, p)
}

// restarting reports whether members are being restarted for an upgrade or rollback.
func restarting(up *model.Upgrade) bool {
	return up != nil && (up.Turn != nil || slices.Contains([]model.Phase{model.PhaseRolling, model.PhaseVerifying, model.PhaseReverting}, up.Phase))
}

// migrating reports whether a data migration is in progress, other than that of a separate upgrade.
func migrating(p ledger.Picture) bool {
	j := p.JobOf(p.OrRelease(p.Staged()))
	return j != nil && j.State != model.JobFailed && j.Migration.Phase != model.Task
}

func (c *cleaner) dropArchives(ctx context.Context, p ledger.Picture) (bool, error) {
	present, err := c.Store.Archives()
	if err != nil {
		return false, err
	}
	for _, digest := range present {
		if c.inUse(p, digest) {
			continue
		}
		err := c.Store.DropArchive(digest)
		if errors.Is(err, store.ErrStubbed) {
			return true, c.Cluster.Compact(ctx, 0)
		}
		if err != nil {
			return false, err
		}
		c.Log.Info("deleted a package", "digest", digest)
	}
	return false, nil
}

func (c *cleaner) inUse(p ledger.Picture, digest string) bool {
	return c.uploads.Holds(digest) ||
		slices.ContainsFunc(p.Parked, func(up model.Upgrade) bool { return up.Archive.Digest == digest }) ||
		p.Staging != nil && p.Staging.Archive.Digest == digest ||
		slices.ContainsFunc(p.Runs, func(up *model.Upgrade) bool { return up.Archive.Digest == digest }) ||
		p.Release != nil && p.Release.Archive.Digest == digest && rollout.Owes(p.Release)
}

const (
	droppedLimit = 10 * time.Second
	pollInterval = 5 * time.Millisecond
)

// Dropped waits until this member has deleted every package that the record no longer refers to.
func (c *cleaner) Dropped(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, droppedLimit)
	defer cancel()
	for tick := time.Tick(pollInterval); ; {
		p, err := c.Look()
		if err != nil {
			return err
		}
		present, err := c.Store.Archives()
		if err != nil {
			return err
		}
		if !slices.ContainsFunc(present, func(d string) bool { return !c.inUse(p, d) }) {
			return nil
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return model.Problemf(model.Unavailable, "the upgrade is deleted, but its package still uses disk space on this member; see the member's log")
		}
	}
}
