package control

import (
	"context"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/report"
)

// Rollback returns all members to the previous version, unless the upgrade is completed. A repeated
// call is not an error, and resumes a paused rollback.
func (s *Service) Rollback(ctx context.Context, by string) error { return s.rollback(ctx, by, false) }

// RollbackRestored is Rollback on an operator's word that a service's data fits its old version. No undo runs.
func (s *Service) RollbackRestored(ctx context.Context, by string) error {
	return s.rollback(ctx, by, true)
}

func (s *Service) rollback(ctx context.Context, by string, restored bool) error {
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
	check := reversible
	if restored {
		check = reversibleAfterRestore
	}
	if changes, err := check(p); !changes || err != nil {
		return err
	}
	if err := s.refuseSilentHosts(ctx, p, restored); err != nil {
		return err
	}
	note := "rollback asked by " + by
	if !kind.Of(up).MovesCluster {
		note = "rollback of " + up.Archive.Title() + " asked by " + by
	}
	if restored {
		note += ", with --ignore " + model.IgnoreData
	}
	c := fsm.UpgradeRollback{ID: up.ID, By: by, Note: note, Restored: restored}
	return explainConflict(s.propose(ctx, fsm.OpUpgradeRollback, c), "rolled back")
}

// refuseSilentHosts refuses a rollback that would stop the serving instances, and then wait for a host that is down.
func (s *Service) refuseSilentHosts(ctx context.Context, p ledger.Picture, restored bool) error {
	o := p.Upgrade.Outage
	if !o.BarsRollback() || o.Active() || s.Ping == nil {
		return nil
	}
	needed := map[string]bool{}
	for _, in := range o.Instances {
		runsUndo := in.Backup != "" && o.Converted() && !restored
		needed[in.Member] = needed[in.Member] || !in.Stopped || runsUndo
	}
	silent := peer.Everyone(ctx, p.Only(needed).Without(s.Self.ID).Members, func(ctx context.Context, m model.Member) []string {
		ctx, cancel := context.WithTimeout(ctx, peer.Limit)
		defer cancel()
		if s.Ping(ctx, m.ID) != nil {
			return []string{m.Name}
		}
		return nil
	})
	if len(silent) == 0 {
		return nil
	}
	return model.Problemf(model.Conflict, "%s does not answer, and the rollback needs it to stop %s or to run the undo; "+
		"nothing was stopped: start that host, or if it is gone for good, run `theseus system ha remove %s`",
		natural.List(silent, 10), o.Package, silent[0])
}

// The previous version may not read migrated data, so a rollback first undoes the migrations that
// support it, in reverse order, while every member still runs the new version. They run as ordinary
// migration jobs. If one fails too often, it waits for an operator and no member is reverted.

// cancelRollback cancels a rollback that has only undone migrations so far.
func (s *Service) cancelRollback(ctx context.Context, up *model.Upgrade, by string) error {
	return explainConflict(s.propose(ctx, fsm.OpRollbackCancel, fsm.UpgradeRef{ID: up.ID,
		Note: "rollback cancelled by " + by + ": the upgrade continues, and migrations that were undone run again"}), "cancelled")
}
