package upgrader

import (
	"context"
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// disarm closes the attempt record once its turn is over, and resumes service if the turn was given up after
// a drain.
func (c *cleaner) disarm(ctx context.Context, p ledger.Picture) error {
	a, open, err := c.Own.Records().Attempt()
	if err != nil || !open || c.hasTurn(p, a) {
		return err
	}
	// Catch up first: after a long downtime, the local records may not show the attempt's turn yet.
	if err := c.Cluster.ReadIndex(ctx); err != nil {
		return fmt.Errorf("close a stale upgrade attempt: %w", err)
	}
	if p, err = c.Look(); err != nil || c.hasTurn(p, a) {
		return err
	}
	c.Process.Recover()
	return c.Own.Records().Close()
}

// hasTurn reports whether this member still has the attempt's turn.
func (c *cleaner) hasTurn(p ledger.Picture, a binary.Attempt) bool {
	up := p.OwnOrRelease()
	return up != nil && up.ID == a.Upgrade && up.TurnOf(c.Self.ID) != nil && up.TurnOf(c.Self.ID).Attempt == a.Number
}

// Sweep removes the files beside the binary that no recorded upgrade needs. It runs once per upgrade and
// staging, because no files appear in between.
func (c *cleaner) Sweep(_ context.Context, p ledger.Picture) error {
	var keep []string
	now := "swept"
	if up := p.OwnOrRelease(); up != nil {
		now += " " + up.ID
		keep = append(keep, c.Own.Next(up.Archive.Images[c.Self.Platform]))
	}
	own := p.Own()
	if own != nil {
		now += " with its previous binary"
		keep = append(keep, c.Own.Previous())
		if row := own.Member(c.Self.ID); row != nil {
			keep = append(keep, c.Own.Next(row.Image)) // prepared for a rollback
		}
	}
	if s := p.OwnStaging(); s != nil {
		now += " " + s.ID
		keep = append(keep, c.Own.Next(s.Archive.Images[c.Self.Platform]))
	}
	above := own == nil && p.Above(c.Self)
	if above {
		now += " above " + p.Cluster.Version
	}
	if c.swept == now {
		return nil
	}
	if above {
		kept, err := c.rollbackBinaries(p)
		if err != nil {
			return err
		}
		keep = append(keep, kept...)
	}
	if err := c.Own.Sweep(keep...); err != nil {
		return err
	}
	c.swept = now
	return nil
}

// rollbackBinaries returns the binaries to keep while this member is above the cluster version and no upgrade
// is on record, as after unstaging in mid-upgrade. A rollback of the next upgrade needs them to return the
// member to the cluster version.
func (c *cleaner) rollbackBinaries(p ledger.Picture) ([]string, error) {
	p, err := ledger.WithPast(c.Store, p, func(m model.Member) bool { return m.ID == c.Self.ID })
	if err != nil {
		return nil, err
	}
	_, image := p.Origin(c.Self)
	if image == c.Self.Image {
		return nil, nil
	}
	return []string{c.Own.Previous(), c.Own.Next(image)}, nil
}
