package drive

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// handOver transfers leadership to a member, provided that it is healthy.
func (d *Driver) handOver(ctx context.Context, p ledger.Picture, up *model.Upgrade, to string) error {
	if to == "" {
		return errors.New("transfer leadership: no other voter has been upgraded")
	}
	d.tries++
	ctx, cancel := context.WithTimeout(ctx, actLimit)
	defer cancel()
	if _, err := peer.Ask(ctx, d.Cluster, to); err != nil {
		return fmt.Errorf("transfer leadership: check that %s is healthy: %w", to, err)
	}
	began := d.Now()
	if err := crash.Point("transfer", func() error { return d.Cluster.HandOver(ctx, to) }); err != nil || up == nil {
		return err
	}
	leader, took := p.Members[to].Name, timetext.Span(d.Now().Sub(began).Round(time.Millisecond))
	op, body := fsm.UpgradeEvent{ID: up.ID, Member: d.Self.ID, Leader: leader, Took: took,
		Note: fmt.Sprintf("%s: %s%s in %s", d.Self.Name, rollout.HandedOver, leader, took)}.Command(p.Cluster)
	if err := d.Propose(ctx, op, body); err != nil {
		d.Log.Warn("could not add the leadership transfer to the transcript", "error", err)
	}
	return nil
}

// stepAside transfers leadership away from a leader whose version should not lead, given the minimum leader
// version. After the last failed try, it notes in the transcript that this member keeps leading.
func (d *Driver) stepAside(ctx context.Context, p ledger.Picture, up *model.Upgrade, to string) error {
	err := d.handOver(ctx, p, up, to)
	if err == nil || d.tries < rollout.Attempts {
		return err
	}
	note := fmt.Sprintf("%s leads while it runs version %s (the cluster version is %s), although a member on version %s has led before: no member on that newer version took over",
		d.Self.Name, d.Self.Version, p.Cluster.Version, p.Cluster.Floor)
	return errors.Join(err, ledger.IgnoreConflict(d.Propose(ctx, fsm.OpUpgradeNote, fsm.UpgradeRef{ID: up.ID, Note: note})))
}
