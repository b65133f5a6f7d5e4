package receipt

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/evidence"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
)

// Maker issues receipts while this member leads. It is not safe for concurrent use.
type Maker struct {
	*node.Node

	past  string // key of the last history entry that was checked
	due   string // the run and outcome that get the next receipt
	since time.Time
}

// settleDelay is how long an outcome must be stable before it gets a receipt. An upgrade without a soak is
// completed right after it finishes, and members may still be reporting their probes.
const settleDelay = time.Second

// lookBack is how far a new leader looks into the history for runs that have left the record before their receipt. An older run may
// lack one because it is no longer kept.
const lookBack = time.Hour

// Run issues receipts until ctx is done.
func (m *Maker) Run(ctx context.Context) error {
	for logged := ""; ; {
		changed, led := m.Records.Changed(), m.Cluster.Leadership()
		waits, err := m.Attend(ctx, time.Now())
		if err == nil {
			logged = ""
		}
		if err != nil && ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			m.Log.Warn("could not create the upgrade receipt; retrying", "error", err)
		}
		if !waits && err == nil {
			select {
			case <-ctx.Done():
			case <-changed:
			case <-led:
			}
		}
		if !sleep.For(ctx, settleDelay) {
			return ctx.Err()
		}
	}
}

// Attend issues the next due receipt, if any. waits is true while an outcome is not stable yet, or if another
// receipt may be due.
func (m *Maker) Attend(ctx context.Context, now time.Time) (waits bool, err error) {
	if !m.Cluster.Leading() {
		m.past, m.due = "", ""
		return false, nil
	}
	p, u, past, err := m.look(now)
	if errors.Is(err, fsm.ErrNotFound) { // there are no records yet
		return false, nil
	}
	if err != nil || u == nil {
		m.past, m.due = past, ""
		return false, err
	}
	if due := u.RunID() + " " + string(outcomeOf(*u)); due != m.due {
		m.due, m.since = due, now
	}
	if now.Sub(m.since) < settleDelay {
		return true, nil
	}
	CollectImpact(ctx, m.Cluster, p.Members)
	if p, u, _, err = m.look(now); err != nil || u == nil {
		return false, err
	}
	return true, m.make(ctx, p, *u)
}

// look returns an upgrade whose outcome has no receipt, or nil. past is the key of the newest history entry.
func (m *Maker) look(now time.Time) (p ledger.Picture, u *model.Upgrade, past string, err error) {
	err = m.Records.View(func(v *fsm.View) error {
		if p, err = ledger.Read(v); err != nil {
			return err
		}
		ended, newest, err := fsm.Past{View: v}.Since(m.past)
		if err != nil {
			return err
		}
		past = newest
		if m.past == "" {
			recent, err := fsm.Past{View: v}.EndedAfter(model.Stamp(now.Add(-lookBack)))
			if err != nil {
				return err
			}
			ended = append(recent, ended...)
		}
		for _, one := range slices.Concat(ended, []*model.Upgrade{p.Release}, p.Runs) {
			lacks, err := needsReceipt(v, one, slices.Contains(ended, one))
			if err != nil {
				return err
			}
			if lacks {
				u = one
				return nil
			}
		}
		return nil
	})
	return p, u, past, err
}

// make signs a receipt and records it.
func (m *Maker) make(ctx context.Context, p ledger.Picture, u model.Upgrade) error {
	var r model.Receipt
	err := m.Records.View(func(v *fsm.View) (err error) {
		r, err = receiptOf(v, p, u)
		return err
	})
	if err != nil {
		return err
	}
	r.Signed, r.By = time.Now().UTC().Format(time.RFC3339), m.Self.Name
	key, chain, err := m.Cluster.Purposed(export.ReceiptPurpose)
	if err != nil {
		return fmt.Errorf("get a key for the receipt: %w", err)
	}
	signed, err := export.SignReceipt(r, key, chain)
	if err != nil {
		return err
	}
	c := fsm.ReceiptPut{Number: r.Number, Upgrade: r.Upgrade, Outcome: r.Outcome, Idle: fsm.ChangedNothing(&u)}
	c.Receipt, c.Packed, err = evidence.Pack(signed)
	if err != nil {
		return err
	}
	return ledger.IgnoreConflict(m.Propose(ctx, fsm.OpReceiptPut, c))
}
