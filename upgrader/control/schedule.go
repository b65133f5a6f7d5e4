package control

import (
	"context"
	"errors"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// schedule schedules the start, replacing any earlier schedule.
func (s *Service) schedule(ctx context.Context, up *model.Upgrade, o model.Options, at time.Time, by string) error {
	later := &model.Schedule{Options: o, By: by}
	if !at.IsZero() {
		later.At = model.Stamp(at)
	}
	err := s.Propose(ctx, fsm.OpUpgradeSchedule, fsm.UpgradeSchedule{
		ID: up.ID, Before: up.Schedule, Schedule: later, Note: rollout.NoteScheduled + by + ": " + rollout.WhenText(later, time.Now())})
	return explainConflict(err, "scheduled")
}

// Cancel cancels a scheduled start and leaves the package staged. It also cancels a rollback that
// is still undoing migrations.
func (s *Service) Cancel(ctx context.Context, by string) error {
	p, up, err := s.lookForTarget(ctx)
	if err != nil {
		return err
	}
	if up != nil && up.Schedule != nil {
		err := s.Propose(ctx, fsm.OpUpgradeSchedule, fsm.UpgradeSchedule{
			ID: up.ID, Before: up.Schedule, Note: rollout.NoteCancelled + by})
		if !errors.Is(err, fsm.ErrConflict) {
			return err
		}
		if p, up, err = s.lookForTarget(ctx); err != nil { // it started, or was cancelled, meanwhile
			return err
		}
	}
	if up != nil && rollout.MovesBack(up) {
		return s.cancelRollback(ctx, up, by)
	}
	return cancelRefusal(p, up)
}

// cancelRefusal explains why there is nothing to cancel.
func cancelRefusal(p ledger.Picture, up *model.Upgrade) error {
	switch {
	case up == nil || up.Status() != "working":
		return model.Problemf(model.NotFound, "no start is scheduled; %s", report.StatusHint)
	case up.Rollback != "" || up.Phase == model.PhaseReverting:
		return model.Problemf(model.Conflict, "the rollback to %s can be cancelled only while it undoes data migrations: wait until it has ended, then `%s` upgrades every member again",
			service.Origin(up), report.StartCommand(p.Cluster, up.Archive))
	}
	return model.Problemf(model.Conflict, "%s has started already: `%s` ends it after the current step",
		kind.Of(up).Name(up.Archive), kind.Command(up, "unstage"))
}
