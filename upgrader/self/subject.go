package self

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

// Survey asks every member for its health.
func (j *Job) Survey(ctx context.Context, p ledger.Picture, up *model.Upgrade) (drive.Survey, error) {
	return drive.SurveyMembers(ctx, j.Cluster, j.Self.ID, p, up), nil
}

// Prepared returns the attempt that this member has prepared a swap for, or 0.
func (j *Job) Prepared(up *model.Upgrade) int { return j.Armed(up.ID) }

// Do performs an effect synchronously, after telling the loop's watchdog how long it may take.
func (j *Job) Do(ctx context.Context, p ledger.Picture, up *model.Upgrade, a rollout.Action) error {
	trial := j.Trials.Limit() + actLimit
	j.Loop.Busy(2 * actLimit)
	switch a.Do {
	case rollout.Check:
		j.Loop.Busy(trial)
		return j.Candidate.CheckIn(ctx, p, up)
	case rollout.BackUp:
		j.Loop.Busy(backup.Limit + actLimit)
		return j.Backups.MakeFor(ctx, up)
	case rollout.Arm:
		j.Loop.Busy(trial)
		return j.Turn.Arm(ctx, up)
	case rollout.Drain:
		return j.drain(ctx, p, up)
	case rollout.Swap:
		return j.Turn.Swap(ctx, up)
	case rollout.Prove:
		j.Loop.Busy(trial)
		return j.Canary.Prove(ctx, p, up, a.To)
	case rollout.Verify:
		return j.Canary.Verify(ctx, up)
	case rollout.Complete:
		j.Loop.Busy(migrate.Limit)
		return j.Migrations.Complete(ctx, p, up)
	}
	return fmt.Errorf("do %q: %w", a.Do, drive.ErrNoEffect)
}

// drain drains this member. It also records the member's probe results, which the restart would lose.
func (j *Job) drain(ctx context.Context, p ledger.Picture, up *model.Upgrade) error {
	var reported sync.WaitGroup
	defer reported.Wait()
	reported.Go(func() {
		short, cancel := context.WithTimeout(ctx, time.Second)
		defer cancel()
		if err := j.Prober.Report(short); err != nil {
			j.Log.Warn("could not record the probes of other members", "error", err)
		}
	})
	return j.Turn.Drain(ctx, p, up)
}
