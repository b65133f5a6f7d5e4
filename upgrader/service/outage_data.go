package service

import (
	"context"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/step"
)

// This file has a host's steps in an outage that read the data.

func (w *outageWork) backUp(ctx context.Context, p *outagePart) error {
	if err := w.lookAround(ctx); err != nil {
		return err
	}
	made, err := w.save(ctx, p, model.BackupForOutage)
	if err != nil {
		return err
	}
	readsIt := func(m model.Migration) bool { return m.Service == p.Service && m.UndoReadsBackup }
	if made.Empty && slices.ContainsFunc(w.run.Archive.Migrations, readsIt) {
		return step.Failure("backup has written nothing to $THESEUS_BACKUP, which undo reads: let it write there")
	}
	p.result.Backup, p.result.Doubtful = made.Backup, made.Doubtful
	p.result.Elsewhere = made.Empty
	p.note = backupText(p.Service, made)
	return nil
}

// copyData saves the data that the undo will replace. It may hold writes that no host has seen.
func (w *outageWork) copyData(ctx context.Context, p *outagePart) error {
	if err := w.lookAround(ctx); err != nil {
		return err
	}
	made, err := w.save(ctx, p, model.BackupForRollback)
	if step.IsFailure(err) && slices.Contains(w.outage.Ignore, model.IgnoreBackup) {
		p.note = fmt.Sprintf("the copy of %s has failed, and the rollback ignores that: %v", p.Service, err)
		return nil
	}
	if err != nil {
		return err
	}
	p.result.Copy = made.Backup
	p.note = fmt.Sprintf("copied the data of %s to %s, before the undo", p.Service, made.Backup)
	return nil
}

// lookAround requires that nothing of the service has run on any host since its stop.
func (w *outageWork) lookAround(ctx context.Context) error {
	p, err := w.Look()
	if err != nil {
		return err
	}
	return asker{w.Config, w.Monitor, p.Members}.lookAtOutage(ctx, &w.run)
}

func (w *outageWork) save(ctx context.Context, p *outagePart, reason model.BackupReason) (host.Result, error) {
	order := host.OutageOrder{Step: host.StepBackUp, Reason: reason}
	made, err := w.host.TakeStep(ctx, p.Service, w.run.Archive.Build(p.Service).Image, order)
	return made, step.FinalIfRefused(step.ResultError(made, err))
}

// checkData requires that this host sees the result of the offline migrations, before its instance starts.
func (w *outageWork) checkData(ctx context.Context, p *outagePart) error {
	limit, err := w.healthWait(ctx, p)
	if err != nil {
		return err
	}
	for _, m := range w.run.Archive.MigrationsOf(model.Offline) {
		if m.Service != p.Service {
			continue
		}
		err := w.Await(ctx, limit, "the check of "+m.Name, func() (final bool, err error) {
			r, err := w.host.TakeStep(ctx, p.Service, p.Target, host.OutageOrder{Step: host.StepCheck, Migration: m.Name})
			if err := step.ResultError(r, err); err != nil || !r.Pending || r.NoCheck {
				return false, err
			}
			return false, step.Failure(fmt.Sprintf("the check of %s still finds work here; if this host has a database "+
				"of its own, %s", m.Name, separateRemedy))
		})
		if err != nil {
			return err
		}
	}
	return nil
}
