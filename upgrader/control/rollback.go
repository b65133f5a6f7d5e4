package control

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report"
)

// Rollback takes the whole rollout back to the version before, as long as it is
// not completed. Asked already is no error, and resumes a rollback that is paused.
func (s *Service) Rollback(ctx context.Context, by string) error {
	p, err := s.current(ctx)
	up := p.Upgrade
	switch {
	case up == nil && p.Staging == nil && p.Release != nil && p.Release.Completed:
		return report.RefuseCompleted(p.Release)
	case err != nil:
		return err
	case (up.Phase == model.PhaseReverting || up.Rollback != "") && up.Paused != nil:
		return s.Resume(ctx, by)
	}
	if changes, err := reversible(p); !changes || err != nil {
		return err
	}
	note := "rollback asked by " + by
	if up.OfServices() {
		note = "rollback of " + up.Archive.Title() + " asked by " + by
	}
	return moved(s.propose(ctx, fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: up.ID, By: by, Note: note}), "rolled back")
}

// Before members are rolled back to a version that may not read what was migrated, the data is
// moved back: by the migrations of the package that can undo their work, the last one
// first, while every member still runs the new version. The jobs are as those of
// migrations. One that fails too often waits for a person, and no member is rolled back.

// cancelRollback takes back a rollback that has moved nothing but data yet.
func (s *Service) cancelRollback(ctx context.Context, up *model.Upgrade, by string) error {
	return moved(s.propose(ctx, fsm.OpRollbackCancel, fsm.UpgradeRef{ID: up.ID,
		Note: "rollback cancelled by " + by + ": the upgrade continues, and migrations that were undone run again"}), "cancelled")
}
