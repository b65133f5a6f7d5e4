package control

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

// Unstage deletes the upgrade or, while it runs, asks it to end after the current step. A finished
// upgrade is completed first. A staging in progress is dropped.
func (s *Service) Unstage(ctx context.Context, by string) (outcome model.Unstaged, err error) {
	p, up, err := s.lookForTarget(ctx)
	if err != nil {
		return outcome, err
	}
	return s.unstage(ctx, p, up, by)
}

// Stop is like Unstage, but never makes an upgrade permanent.
func (s *Service) Stop(ctx context.Context, by string) (model.Unstaged, error) {
	p, up, err := s.current(ctx)
	if err != nil {
		return model.Unstaged{}, err
	}
	if kind.Of(up).HasPackage && up.Status() == "finished" && !up.Completed {
		return model.Unstaged{}, model.Problemf(model.Conflict, "%s has finished, so nothing is left to stop: "+
			"use `%s` or `%s`", kind.Of(up).Name(up.Archive), kind.Command(up, "complete"), kind.Command(up, "rollback"))
	}
	return s.unstage(ctx, p, up, by)
}

func (s *Service) unstage(ctx context.Context, p ledger.Picture, up *model.Upgrade, by string) (outcome model.Unstaged, err error) {
	if p.Staging != nil {
		upload := &model.Upgrade{ID: p.Staging.ID, Archive: p.Staging.Archive, By: p.Staging.Uploader}
		if err := requireName(ctx, p, upload, "unstage", by); err != nil {
			return outcome, err
		}
		err := s.Propose(ctx, fsm.OpStageDrop, fsm.StageRef{ID: p.Staging.ID})
		return outcome, explainConflict(err, "deleted")
	}
	if up == nil {
		return outcome, report.RefuseAbsent(p)
	}
	if err := requireName(ctx, p, up, "unstage", by); err != nil {
		return outcome, err
	}
	if up.Phase.Status() == "working" {
		// A conflict is not retried: if the upgrade has just finished, that would make it permanent.
		err := s.stop(ctx, up, by)
		return model.Unstaged{Pending: err == nil}, explainConflict(err, "stopped")
	}
	if err := removable(p, up); err != nil {
		return outcome, err
	}
	if up.Phase == model.PhaseFinished && !up.Completed {
		if outcome.Completed, err = s.completeFirst(ctx, p, up, by); err != nil {
			return outcome, err
		}
	}
	c := fsm.UpgradeRef{ID: up.ID, Note: up.Archive.Title() + " deleted by " + by}
	if up.KeepsResult() {
		c.By = by
	}
	if err := s.Propose(ctx, fsm.OpUpgradeClear, c); err != nil {
		return outcome, explainConflict(err, "deleted")
	}
	return outcome, s.Deleted(ctx)
}

// stop asks that a running upgrade ends after the current step.
func (s *Service) stop(ctx context.Context, up *model.Upgrade, by string) error {
	id, note := up.ID, "stop asked by "+by
	return s.Propose(ctx, fsm.OpUpgradeAbort, fsm.UpgradeAbort{ID: id, By: by, Note: note})
}
