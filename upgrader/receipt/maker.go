package receipt

import (
	"cmp"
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

	past  string               // key of the last history entry that was checked
	since map[string]time.Time // when each outcome without a receipt was first seen, by dueKey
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

// Attend issues the receipts that are due, all at once because the history keeps a run only briefly. waits is true while an
// outcome is not stable yet, or if another receipt may be due.
func (m *Maker) Attend(ctx context.Context, now time.Time) (waits bool, err error) {
	if !m.Cluster.Leading() {
		m.past, m.since = "", nil
		return false, nil
	}
	p, lacking, past, err := m.look(now)
	if errors.Is(err, fsm.ErrNotFound) { // there are no records yet
		return false, nil
	}
	if err != nil {
		return false, err
	}
	if len(lacking) == 0 {
		m.past, m.since = past, nil
		return false, nil
	}
	if len(m.settled(lacking, now)) == 0 {
		return true, nil
	}
	CollectImpact(ctx, m.Cluster, p.Members)
	if p, lacking, _, err = m.look(now); err != nil {
		return false, err
	}
	for _, u := range m.settled(lacking, now) {
		if err := m.make(ctx, p, *u); err != nil {
			return true, err
		}
	}
	return true, nil
}

func dueKey(u *model.Upgrade) string { return u.RunID() + " " + string(outcomeOf(*u)) }

// settled notes the outcomes of the runs that lack a receipt, and returns those that have been stable for settleDelay.
func (m *Maker) settled(lacking []*model.Upgrade, now time.Time) (due []*model.Upgrade) {
	since := map[string]time.Time{}
	for _, u := range lacking {
		first := cmp.Or(m.since[dueKey(u)], now)
		since[dueKey(u)] = first
		if now.Sub(first) >= settleDelay {
			due = append(due, u)
		}
	}
	m.since = since
	return due
}

// look returns the runs whose outcomes have no receipt, each once. past is the key of the newest history entry.
func (m *Maker) look(now time.Time) (p ledger.Picture, lacking []*model.Upgrade, past string, err error) {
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
			if lacks && !slices.ContainsFunc(lacking, func(u *model.Upgrade) bool { return u.RunID() == one.RunID() }) {
				lacking = append(lacking, one)
			}
		}
		return nil
	})
	return p, lacking, past, err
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
