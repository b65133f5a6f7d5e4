package hosts

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/timetext"
	"github.com/theseusd/theseus/internal/window"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
)

var errNoSchedule = model.Problemf(model.NotFound, "there is no patch schedule: set one with `theseus host schedule \"Sun 02:00-05:00\"`").About("hosts", "schedule")

// Schedule returns the patch schedule. The error is NotFound if there is none.
func (s *Service) Schedule() (model.PatchScheduleStatus, error) {
	status, w, err := s.readSchedule()
	if err != nil {
		return status, err
	}
	p, err := s.ledger().Look()
	if err != nil {
		return status, err
	}
	status.Next = stamp(nextAttempt(p, status, w, time.Now()))
	return status, nil
}

func (s *Service) readSchedule() (status model.PatchScheduleStatus, w window.Window, err error) {
	err = s.Records.View(func(v *fsm.View) error {
		stored, err := v.PatchSchedule()
		if stored == nil {
			return cmp.Or(err, error(errNoSchedule))
		}
		status = *stored
		w, err = window.Parse(status.Window)
		return err
	})
	return status, w, err
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// served reports whether a patch has already started in the current opening of the window.
func served(status model.PatchScheduleStatus, w window.Window, now time.Time) bool {
	return status.Last != nil && status.Last.Upgrade != "" && status.Last.Closes == stamp(w.Until(now))
}

// nextAttempt returns when the schedule may next start a patch.
func nextAttempt(p ledger.Picture, status model.PatchScheduleStatus, w window.Window, now time.Time) time.Time {
	if !served(status, w, now) {
		return w.Next(now)
	}
	up := p.Upgrade
	if p.Cluster.Level < fsm.WholeHostLevel || !hostrun.Retriable(up) || up.ID != status.Last.Upgrade {
		return w.Next(w.Until(now))
	}
	failed, _ := time.Parse(time.RFC3339, up.Since) // cannot fail: the store wrote this time
	if due := failed.Add(min(time.Duration(up.ScheduledTry)*retryStep, retryLimit)); due.After(now) {
		return w.Next(due)
	}
	return w.Next(now)
}

// SetSchedule sets or replaces the patch schedule.
func (s *Service) SetSchedule(ctx context.Context, schedule model.PatchSchedule, by string) (err error) {
	if schedule.Window, err = timetext.Window(schedule.Window); err == nil {
		_, err = window.Parse(schedule.Window)
	}
	if err != nil {
		return model.Problemf(model.Malformed, "%v", err)
	}
	p, err := s.look()
	if err != nil {
		return err
	}
	if err := checkScheduled(p, schedule); err != nil {
		return err
	}
	return s.ledger().Propose(ctx, fsm.OpPatchSchedule, fsm.PatchSchedule{Schedule: &schedule, By: by})
}

// RemoveSchedule removes the patch schedule, if there is one. A patch that the schedule has already started
// continues.
func (s *Service) RemoveSchedule(ctx context.Context, by string) error {
	if _, err := s.look(); err != nil {
		return err
	}
	if err := s.ledger().Propose(ctx, fsm.OpPatchSchedule, fsm.PatchSchedule{By: by}); !errors.Is(err, fsm.ErrNotFound) {
		return err
	}
	return nil
}

const (
	schedulePoll = 2 * time.Second
	refusalPause = time.Minute // before a refused patch is tried again

	// The pause after a patch that has failed before any turn grows by retryStep, up to retryLimit.
	retryStep  = 30 * time.Second
	retryLimit = 10 * time.Minute
)

// RunSchedule starts one patch in each opening of the window while this member leads, until ctx is done.
func (s *Service) RunSchedule(ctx context.Context) error {
	var refused time.Time
	return jobs.Poll(ctx, schedulePoll, s.Log, "could not start a scheduled patch", func(ctx context.Context) error {
		if !s.Cluster.Leading() || time.Since(refused) < refusalPause {
			return nil
		}
		wasRefused, err := s.startDue(ctx, time.Now())
		if wasRefused {
			refused = time.Now()
		}
		return err
	})
}

// startDue starts a patch if the window is open, or records why it cannot.
func (s *Service) startDue(ctx context.Context, now time.Time) (refused bool, err error) {
	status, w, err := s.readSchedule()
	if err == errNoSchedule {
		return false, nil
	}
	if err != nil || !w.Open(now) {
		return false, err
	}
	p, err := s.look()
	if err != nil || nextAttempt(p, status, w, now).After(now) {
		return false, err
	}
	if err := s.Cluster.ReadIndex(ctx); err != nil {
		return false, err
	}
	if p, err = s.look(); err != nil {
		return false, err
	}
	attempt := model.PatchAttempt{Closes: stamp(w.Until(now))}
	if served(status, w, now) {
		attempt.Upgrade = status.Last.Upgrade // a refused retry must not make the opening look unused
	}
	switch up := p.Upgrade; {
	case kind.Of(up).TakesHost && up.Archive.Hosts.Patch && up.Status() == "working" && up.Paused == nil && !up.Stop:
		attempt.Upgrade = up.ID // the patch that is already on record counts as this opening's patch
		return false, ledger.IgnoreConflict(s.ledger().Propose(ctx, fsm.OpPatchAttempt, fsm.PatchAttempt{Attempt: attempt}))
	case kind.Of(up).TakesHost && up.Phase == model.PhaseFailed && hostrun.HadTurn(up):
		// A new patch would skip the failed host, and install the same updates on the next one.
		err = model.Problemf(model.Conflict, "%s has failed, and an operator must look at it: see `theseus system upgrade why`, then run `theseus host patch` or `theseus system upgrade unstage`", kind.Of(up).Name(up.Archive))
	default:
		err = s.startScheduled(ctx, status, attempt.Closes)
	}
	if problem := model.KindOf(err); problem != model.Conflict && problem != model.Refused {
		return false, err
	}
	attempt.Refusal = ledger.Brief(err)
	return true, s.recordRefusal(ctx, p, status.Last, attempt)
}

// recordRefusal records why the scheduled patch could not start. It sends at most one notification per
// opening of the window.
func (s *Service) recordRefusal(ctx context.Context, p ledger.Picture, last *model.PatchAttempt, attempt model.PatchAttempt) error {
	c := fsm.PatchAttempt{Attempt: attempt}
	switch {
	case last == nil || last.Closes != attempt.Closes:
		id := sha256.Sum256([]byte(p.Cluster.ID + model.NoticePatchRefused + attempt.Closes))
		c.Notice = &model.Notice{ID: "msg_" + hex.EncodeToString(id[:12]), Type: model.NoticePatchRefused, About: model.NoticeData{Cluster: p.Cluster.ID, Reason: attempt.Refusal},
			Text: "the scheduled patch could not start, and is tried again until " + attempt.Closes + ": " + attempt.Refusal}
	case last.Refusal == attempt.Refusal:
		return nil
	}
	return ledger.IgnoreConflict(s.ledger().Propose(ctx, fsm.OpPatchAttempt, c))
}
