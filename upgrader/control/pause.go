package control

import (
	"context"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Pause lets the current step end and starts no new turn. Upgraded members stay upgraded. It is
// idempotent.
func (s *Service) Pause(ctx context.Context, by string) error {
	p, up, err := s.current(ctx)
	if err != nil {
		return err
	}
	if changes, err := pausable(p, up); !changes || err != nil {
		return err
	}
	return explainConflict(s.Propose(ctx, fsm.OpUpgradePause, fsm.UpgradePause{ID: up.ID, By: by, Note: rollout.PausedBy + by}), "paused")
}

// pauseRefusal explains why an upgrade cannot be paused, and what can be paused instead.
func pauseRefusal(up *model.Upgrade, j *model.Job) error {
	switch {
	case j.OfService() != nil && j.State != model.JobFailed:
		return model.Problemf(model.Conflict, "no host waits for its turn, and a service's migration cannot be paused: "+
			"`theseus jobs cancel %s` kills its attempt", j.ID)
	case j != nil && (j.State == model.JobWaiting || j.State == model.JobRunning):
		return model.Problemf(model.Conflict, "no member waits for its turn, but data is being migrated: `theseus jobs pause %s` pauses that", j.ID)
	case up.Rollback != "":
		return model.Problemf(model.Conflict, "the rollback has not started yet, and can be paused once it has: %s", report.Hint(up))
	}
	return model.Problemf(model.Conflict, "the %s is %s, and only one in progress can be paused: %s",
		report.Noun(up), up.Phase, report.Hint(up))
}

// Resume continues a paused or held upgrade, or a migration that was paused for lack of progress.
func (s *Service) Resume(ctx context.Context, by string) error {
	p, up, err := s.current(ctx)
	if err != nil {
		return err
	}
	if changes, err := resumable(p, up); !changes || err != nil {
		return err
	}
	if up.Paused == nil {
		j := p.JobOf(up)
		c := fsm.JobPace{ID: j.ID, Rate: j.Migration.Rate, Note: "resumed by " + by}
		return explainConflict(s.Propose(ctx, fsm.OpJobPace, c), "resumed")
	}
	return explainConflict(s.Propose(ctx, fsm.OpUpgradeResume, fsm.UpgradeRef{ID: up.ID, Note: "resumed by " + by}), "resumed")
}

// accept resumes a working run despite a finding for which it would wait.
func (s *Service) accept(ctx context.Context, p ledger.Picture, up *model.Upgrade, finding, by string) error {
	if _, err := resumable(p, up); err != nil {
		return err
	}
	c := fsm.UpgradeResume{ID: up.ID, Ignore: finding, Note: "resumed by " + by + " with --ignore " + finding}
	c.Note += " for the run " + target.Short(c.ID) // the audit trail has only this text
	if finding == model.IgnoreAlerts {
		holds := lease.HoldRecord{Sources: p.Holds.Sources}.Of(up, p.Estate(), time.Now())
		c.Alerts = strings.Join(lease.AcceptedAlerts(up.Options, holds), "\n")
		for _, h := range holds {
			c.Note += "; it no longer waits for " + h.Why
		}
	}
	return explainConflict(s.Propose(ctx, fsm.OpUpgradeResume, c), "resumed")
}
