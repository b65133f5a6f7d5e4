package local

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// TurnKey returns a key that identifies this member's current turn.
func (c *Config) TurnKey(up *model.Upgrade) string {
	return fmt.Sprintf("%s/%s/%d", up.ID, up.Pass, up.TurnOf(c.Self.ID).Attempt)
}

// HasTurn reports whether this member holds a turn in a run of services or hosts. up may be nil.
func (c *Config) HasTurn(up *model.Upgrade) bool {
	return !kind.Of(up).MovesCluster && up.TurnOf(c.Self.ID) != nil
}

// TurnRun returns the run of services or hosts in which this member has a turn, or nil.
func (c *Config) TurnRun(p ledger.Picture) *model.Upgrade {
	for _, up := range p.Runs {
		if c.HasTurn(up) {
			return up
		}
	}
	return nil
}

// HoldsHost reports whether a turn or a maintenance has taken this host out of service.
func (c *Config) HoldsHost(p ledger.Picture) bool {
	return kind.Of(c.TurnRun(p)).TakesHost || p.MaintenanceOf(c.Self.ID) != nil
}

// KeyLists returns the cluster's key lists.
func (c *Config) KeyLists() ([]model.KeyList, error) {
	return fsm.Read(c.Records, (*fsm.View).KeyLists)
}

// Confirm reports whether the predicate passed as holds is true for the cluster's current records. Without a
// quorum the current records are unknown, and confirm returns false.
func (c *Config) Confirm(ctx context.Context, holds func(ledger.Picture) bool) (bool, error) {
	look := func() (bool, error) {
		p, err := c.Look()
		return err == nil && holds(p), err
	}
	if over, err := look(); !over {
		return false, err
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if c.Cluster.ReadIndex(ctx) != nil {
		return false, nil
	}
	return look()
}

// WasRemoved reports whether this member has learned of its removal. There is no cluster while Theseus is being uninstalled.
func (c *Config) WasRemoved() bool { return c.Cluster != nil && c.Cluster.Removed() }

// ConfirmEnd is Confirm for the end of a turn or a maintenance. The member's removal ends both.
func (c *Config) ConfirmEnd(ctx context.Context, ended func(ledger.Picture) bool) (bool, error) {
	if c.WasRemoved() {
		return true, nil
	}
	return c.Confirm(ctx, ended)
}
