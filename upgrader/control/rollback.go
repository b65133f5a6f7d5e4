package control

import (
	"context"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/report"
)

// Rollback returns all members to the previous version, unless the upgrade is completed. A repeated
// call is not an error, and resumes a paused rollback.
func (s *Service) Rollback(ctx context.Context, by string) error {
	return s.RollbackIgnoring(ctx, by, nil)
}

// RollbackIgnoring is Rollback with the risks for a service's data that the operator accepts; see model.IgnoreWrites.
func (s *Service) RollbackIgnoring(ctx context.Context, by string, ignore []string) error {
	restored := slices.Contains(ignore, model.IgnoreData)
	p, up, err := s.current(ctx)
	if err != nil {
		return s.refuseEnded(ctx, p, err)
	}
	if err := requireName(ctx, p, up, "rollback", by); err != nil {
		return err
	}
	if (up.Phase == model.PhaseReverting || up.Rollback != "") && up.Paused != nil {
		return s.Resume(ctx, by)
	}
	check := reversible
	if restored {
		check = reversibleAfterRestore
	}
	if changes, err := check(p, up); !changes || err != nil {
		return s.withReturns(p, up, err)
	}
	if err := s.refuseSilentHosts(ctx, p, up, restored); err != nil {
		return err
	}
	if !restored {
		if err := s.refuseRisks(ctx, p, up, ignore); err != nil {
			return err
		}
	}
	note := "rollback asked by " + by
	if !kind.Of(up).MovesCluster {
		note = "rollback of " + up.Archive.Title() + " asked by " + by
	}
	if len(ignore) > 0 {
		note += ", with --ignore " + strings.Join(ignore, ",")
	}
	c := fsm.UpgradeRollback{ID: up.ID, By: by, Note: note, Restored: restored}
	if up.Outage.BarsRollback() && !restored {
		c.Ignore = ignore
	}
	return explainConflict(s.Propose(ctx, fsm.OpUpgradeRollback, c), "rolled back")
}

// refuseEnded explains err, the error of a rollback that has found no run, by the completion of the upgrade that it means.
func (s *Service) refuseEnded(ctx context.Context, p ledger.Picture, err error) error {
	release := p.OrRelease(p.Default())
	if model.KindOf(err) == model.NotFound && release != nil && release.Completed {
		return s.withReturns(p, release, report.RefuseCompleted(release))
	}
	past, err := s.completedEarlier(ctx, err)
	if err != nil {
		return err
	}
	return s.withReturns(p, past, report.RefuseCompleted(past))
}

// refuseRisks refuses a rollback whose undo may drop writes, or has no copy, unless the operator ignores that. The
// records do not show a start by hand or a reboot, so the hosts are asked too.
func (s *Service) refuseRisks(ctx context.Context, p ledger.Picture, up *model.Upgrade, ignore []string) error {
	if !outage.Undoes(up.Outage) {
		return nil
	}
	risks := outage.Risks(up, p.Members)
	var started string
	if !up.Outage.Active() && !slices.Contains(risks, model.IgnoreWrites) {
		if started = s.Started(ctx, p, up); started != "" {
			risks = append([]string{model.IgnoreWrites}, risks...)
		}
	}
	if outage.Accepts(ignore, risks) {
		return nil
	}
	return report.RefuseRisks(up, risks, started)
}

// refuseSilentHosts refuses a rollback that would stop the serving instances, and then wait for a host that is down.
func (s *Service) refuseSilentHosts(ctx context.Context, p ledger.Picture, up *model.Upgrade, restored bool) error {
	o := up.Outage
	if !o.BarsRollback() || o.Active() {
		return nil
	}
	needed := map[string]bool{}
	for _, in := range o.Instances {
		runsUndo := len(o.Begun) > 0 && !restored // before it, every host shows that its instance is stopped
		needed[in.Member] = needed[in.Member] || !in.Stopped || runsUndo
	}
	silent := peer.Everyone(ctx, p.Only(needed).Without(s.Self.ID).Members, func(ctx context.Context, m model.Member) []string {
		ctx, cancel := context.WithTimeout(ctx, peer.Limit)
		defer cancel()
		if s.Cluster.Ping(ctx, m.ID) != nil {
			return []string{m.Name}
		}
		return nil
	})
	if len(silent) == 0 {
		return nil
	}
	return model.Problemf(model.Conflict, "%s does not answer, and the rollback needs it to show that %s is stopped; "+
		"nothing was stopped: start that host, or if it is gone for good, run `theseus system ha remove %s`",
		natural.List(silent, 10), o.Package, silent[0])
}

// The previous version may not read migrated data, so a rollback first undoes the migrations that
// support it, in reverse order, while every member still runs the new version. They run as ordinary
// migration jobs. If one fails too often, it waits for an operator and no member is reverted.

// cancelRollback cancels a rollback that has only undone migrations so far.
func (s *Service) cancelRollback(ctx context.Context, up *model.Upgrade, by string) error {
	return explainConflict(s.Propose(ctx, fsm.OpRollbackCancel, fsm.UpgradeRef{ID: up.ID,
		Note: "rollback cancelled by " + by + ": the upgrade continues, and migrations that were undone run again"}), "cancelled")
}
