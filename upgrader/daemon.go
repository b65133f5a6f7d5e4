package upgrader

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/backup"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/migrate"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const actLimit = 10 * time.Second // for one proposal

// daemonSubject implements drive.Subject for upgrades of theseusd itself.
type daemonSubject struct{ *Upgrader }

func (d daemonSubject) Survey(ctx context.Context, p ledger.Picture) (drive.Survey, error) {
	return drive.SurveyMembers(ctx, d.Cluster, d.Self.ID, p), nil
}

func (d daemonSubject) Prepared(up *model.Upgrade) int { return d.holder.Exchange.Armed(up.ID) }

// Do performs an effect synchronously, after telling the loop's watchdog how long it may take.
func (d daemonSubject) Do(ctx context.Context, p ledger.Picture, a rollout.Action) error {
	trial := d.trials.Limit() + actLimit
	d.loop.Busy(2 * actLimit)
	switch a.Do {
	case rollout.Check:
		d.loop.Busy(trial)
		return d.candidate.CheckIn(ctx, p)
	case rollout.BackUp:
		d.loop.Busy(backup.Limit + actLimit)
		return d.Backups.MakeFor(ctx, p.Upgrade)
	case rollout.Arm:
		d.loop.Busy(trial)
		return d.holder.Arm(ctx, p.Upgrade)
	case rollout.Drain:
		return d.drain(ctx, p)
	case rollout.Swap:
		return d.holder.Swap(ctx, p.Upgrade)
	case rollout.Prove:
		d.loop.Busy(trial)
		return d.canary.Prove(ctx, p, a.To)
	case rollout.Verify:
		return d.canary.Verify(ctx, p.Upgrade)
	case rollout.Complete:
		d.loop.Busy(migrate.Limit)
		return d.Migrations.Complete(ctx, p)
	}
	return fmt.Errorf("do %q: %w", a.Do, drive.ErrNoEffect)
}

// drain drains this member. It also records the member's probe results, which the restart would lose.
func (d daemonSubject) drain(ctx context.Context, p ledger.Picture) error {
	var reported sync.WaitGroup
	defer reported.Wait()
	reported.Go(func() {
		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if err := d.prober.Report(short); err != nil {
			d.Log.Warn("could not record the probes of other members", "error", err)
		}
	})
	return d.holder.Drain(ctx, p)
}
