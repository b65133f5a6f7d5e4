package backup

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
)

// This file makes the scheduled backups. The schedule and its results are replicated, the
// leader makes each backup, and every member applies the retention to its own files.

const (
	// attemptLimit is the timeout of one backup. The backup still counts if only the second copy times out.
	attemptLimit = time.Hour
	pruneRetry   = time.Minute
)

// ScheduleFiles makes and removes this member's scheduled backups; see Keeper.
type ScheduleFiles interface {
	MakeScheduled(ctx context.Context) (model.Backup, error)
	PruneScheduled() error
}

// Scheduler follows the schedule on one member.
type Scheduler struct {
	*node.Node
	Files ScheduleFiles

	pruned     string    // the last good backup when the files were last pruned
	pruneAfter time.Time // set after a failure to prune
}

// Run runs until ctx is done. It makes the backups that are due while this member is the leader, and removes
// this member's expired backups.
func (r *Scheduler) Run(ctx context.Context) error {
	return jobs.Poll(ctx, time.Second, r.Log, "could not run the backup schedule; trying again",
		func(ctx context.Context) error { return r.pass(ctx, time.Now()) })
}

func (r *Scheduler) pass(ctx context.Context, now time.Time) error {
	leading := r.Cluster.Leading() // check leadership before reading the record: by then a leader has applied the previous leader's results
	record, err := fsm.Read(r.Records, (*fsm.View).ScheduledBackups)
	if err != nil {
		return err
	}
	err = r.prune(record, now)
	if record.Schedule == nil || !leading {
		return err
	}
	return errors.Join(err, r.attempt(ctx, record, now))
}

func (r *Scheduler) prune(record fsm.ScheduledBackups, now time.Time) error {
	if record.Last == nil || record.Last.Name == r.pruned || now.Before(r.pruneAfter) {
		return nil
	}
	if err := r.Files.PruneScheduled(); err != nil {
		r.pruneAfter = now.Add(pruneRetry)
		return fmt.Errorf("remove expired backups: %w", err)
	}
	r.pruned = record.Last.Name
	return nil
}

// attempt makes a backup if one is due, and records the result. If the result cannot be recorded, the backup
// stays due, and retention later removes the unrecorded file.
func (r *Scheduler) attempt(ctx context.Context, record fsm.ScheduledBackups, now time.Time) error {
	next, err := NextAttempt(record, now)
	if err != nil || now.Before(next) {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, attemptLimit)
	defer cancel()
	result := fsm.BackupAttempt{After: record.Attempts, Member: r.Self.Name}
	switch b, err := r.Files.MakeScheduled(limited); {
	case ctx.Err() != nil || !r.Cluster.Leading():
		return nil // the next leader makes the backup
	case err != nil:
		result.Error = ledger.Brief(err)
		r.Log.Warn("the scheduled backup failed", "error", err)
	default:
		result.Backup = &b
		r.Log.Info("made a scheduled backup", "backup", b.Name, "copies", b.Copies)
	}
	return ledger.IgnoreConflict(r.Propose(ctx, fsm.OpBackupAttempt, result))
}
