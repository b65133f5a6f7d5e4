package hosts

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/estate/label"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/internal/text/window"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/start"
)

var errNoSchedule = model.Problemf(model.NotFound, "there is no patch schedule: set one with `theseus host schedule \"Sun 02:00-05:00\"`").About("hosts", "schedule")

// scheduleLimit is the number of schedules.
const scheduleLimit = 32

// Schedule returns the default patch schedule. The error is NotFound if there is none.
func (s *Service) Schedule() (model.PatchScheduleStatus, error) { return s.NamedSchedule("") }

// NamedSchedule is like Schedule for the schedule with a name.
func (s *Service) NamedSchedule(name string) (model.PatchScheduleStatus, error) {
	all, err := s.Schedules()
	for _, status := range all {
		if status.Name == name {
			return status, err
		}
	}
	return model.PatchScheduleStatus{}, cmp.Or(err, noSchedule(name))
}

func noSchedule(name string) error {
	if name == "" {
		return errNoSchedule
	}
	return model.Problemf(model.NotFound, "there is no patch schedule %.70q: `theseus host schedule` lists them", name).About("hosts", "schedule")
}

// Schedules returns all patch schedules, sorted by name.
func (s *Service) Schedules() ([]model.PatchScheduleStatus, error) {
	all, err := s.readSchedules()
	if err != nil {
		return nil, err
	}
	p, err := s.ledger().Look()
	if err != nil {
		return nil, err
	}
	for i, status := range all {
		w, err := window.Parse(status.Window)
		if err != nil {
			return nil, err
		}
		all[i].Waits = describeEarlier(earlierPatch(p, status))
		all[i].Next = stamp(nextAttempt(p, status, w, time.Now()))
	}
	return all, nil
}

// describeEarlier says why the result of earlierPatch leaves the time of the next patch open, or returns "".
func describeEarlier(up *model.Upgrade) string {
	var state string
	switch {
	case up == nil:
		return ""
	case up.Phase == model.PhaseFailed:
		state = "has failed, and needs an operator"
	case up.Paused != nil:
		state = "is paused"
	case dispatch.Baking(up):
		state = "bakes"
	case len(up.Options.First) > 0:
		state = "has hosts left"
	default:
		return ""
	}
	return "an earlier " + up.Archive.Hosts.Noun() + " " + state + ": see `" + kind.Command(up, "why") + "`"
}

func (s *Service) readSchedules() (all []model.PatchScheduleStatus, err error) {
	err = s.Records.View(func(v *fsm.View) error {
		all, err = v.PatchSchedules()
		return err
	})
	return all, err
}

func stamp(t time.Time) string { return t.UTC().Format(time.RFC3339) }

// served reports whether a patch has already started in the opening around now. An opening is known by its end.
func served(status model.PatchScheduleStatus, w window.Window, now time.Time) bool {
	return status.Last != nil && status.Last.Upgrade != "" && status.Last.Closes == stamp(w.Until(now))
}

// nextAttempt returns when the schedule may next start a patch.
func nextAttempt(p ledger.Picture, status model.PatchScheduleStatus, w window.Window, now time.Time) time.Time {
	open := w.Next(now)
	if !served(status, w, open) {
		return open
	}
	up := p.ByID(status.Last.Upgrade)
	if p.Cluster.Level < fsm.WholeHostLevel || !hostrun.Retriable(up) {
		return w.Next(w.Until(open))
	}
	failed := timetext.Stored(up.Since)
	if due := failed.Add(min(time.Duration(up.ScheduledTry)*retryStep, retryLimit)); due.After(now) {
		return w.Next(due)
	}
	return open
}

// SetSchedule sets or replaces the patch schedule with that name.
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
	others, err := s.readSchedules()
	if err != nil {
		return err
	}
	others = slices.DeleteFunc(others, func(old model.PatchScheduleStatus) bool { return old.Name == schedule.Name })
	if len(others) >= scheduleLimit {
		return model.Problemf(model.Refused, "there are %d schedules, which is the limit: remove one with `theseus host schedule off --name NAME`",
			len(others))
	}
	return s.ledger().Propose(ctx, fsm.OpPatchSchedule, fsm.PatchSchedule{Schedule: &schedule, By: by})
}

// RemoveSchedule removes the default patch schedule, if there is one. A patch that the schedule has already started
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

// RemoveNamedSchedule is like RemoveSchedule, but an unknown name is an error, since the schedule that was meant would go on.
func (s *Service) RemoveNamedSchedule(ctx context.Context, name, by string) error {
	if _, err := s.NamedSchedule(name); err != nil {
		return err
	}
	return s.ledger().Propose(ctx, fsm.OpPatchSchedule, fsm.PatchSchedule{Remove: name, By: by})
}

const (
	schedulePoll = 2 * time.Second
	refusalPause = time.Minute // before a refused patch is tried again

	// The pause after a patch that has failed before any turn grows by retryStep, up to retryLimit.
	retryStep  = 30 * time.Second
	retryLimit = 10 * time.Minute
)

// RunSchedule starts one patch in each opening of each schedule's window while this member leads, until ctx is done.
func (s *Service) RunSchedule(ctx context.Context) error {
	refused := map[string]time.Time{} // by name
	return jobs.Poll(ctx, schedulePoll, s.Log, "could not start a scheduled patch", func(ctx context.Context) error {
		all, failed := s.readSchedules()
		for _, status := range all {
			if !s.Cluster.Leading() || time.Since(refused[status.Name]) < refusalPause {
				continue
			}
			wasRefused, err := s.startDue(ctx, status, time.Now())
			if wasRefused {
				refused[status.Name] = time.Now()
			}
			failed = errors.Join(failed, err)
		}
		return failed
	})
}

// startDue starts a schedule's patch if its window is open, or records why it cannot.
func (s *Service) startDue(ctx context.Context, status model.PatchScheduleStatus, now time.Time) (refused bool, err error) {
	w, err := window.Parse(status.Window)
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
	switch up := earlierPatch(p, status); {
	case up == nil:
		err = s.startScheduled(ctx, status, attempt.Closes)
	case up.Phase == model.PhaseFailed: // a new patch would skip the failed host, and install the same updates on the next one
		err = model.Problemf(model.Conflict, "%s has failed, and an operator must look at it: see `theseus run why %s`, "+
			"then repeat it or end it with `theseus run stop %[2]s`", kind.Of(up).Name(up.Archive), target.Short(up.ID))
	case up.Paused != nil || up.Stop:
		err = start.RefuseUnlessIdle(ledger.Picture{Upgrade: up})
	case len(up.Options.First) > 0:
		return false, nil // once its last hosts are done, the first hosts get the next patch in the same opening
	default:
		attempt.Upgrade = up.ID // it counts as this opening's patch
		c := fsm.PatchAttempt{Schedule: status.Name, Attempt: attempt}
		return false, ledger.IgnoreConflict(s.ledger().Propose(ctx, fsm.OpPatchAttempt, c))
	}
	if problem := model.KindOf(err); problem != model.Conflict && problem != model.Refused {
		return false, err
	}
	attempt.Refusal = ledger.Brief(err)
	return true, s.recordRefusal(ctx, p, status, attempt)
}

// earlierPatch returns the run that keeps a schedule from starting a patch, or nil. That is one which has failed after
// a turn or is paused, and has hosts of the schedule left; or else a running patch with the schedule's hosts and updates.
func earlierPatch(p ledger.Picture, status model.PatchScheduleStatus) (running *model.Upgrade) {
	options := cmp.Or(status.Options, &model.PatchOptions{})
	var selection model.Options
	if options.On != "" {
		selection.On, _ = label.Select(options.On, p.Members, p.Labels) // the start reports the error
	}
	waits := func(row model.Progress) bool { return row.Step == model.StepWaiting }
	left := func(row model.Progress) bool { return selection.Selects(row.ID) && !row.Verified }
	for _, up := range p.Runs() {
		if !hostrun.Is(up) || !slices.ContainsFunc(up.Members, left) {
			continue
		}
		heldUp := kind.Dispatched(up) && !dispatch.Halted(up) && slices.ContainsFunc(up.Members, waits) // no fault of the patch
		// After an undo, failed-update keeps the bad versions out.
		needsOperator := dispatch.HadTurn(up) && !heldUp && !hostrun.Undone(up)
		if up.Phase == model.PhaseFailed && needsOperator || up.Status() == "working" && up.Paused != nil {
			return up
		}
		order, more := up.Archive.Hosts, up.Options.More
		covers := order.Patch && !order.Undo && (status.Security || !order.Security) &&
			(up.Options.Window == "" || up.Options.Window == status.Window)
		if up.Status() == "working" && covers && more[model.OptionOn] == options.On && more[model.OptionFirst] == options.First {
			running = up
		}
	}
	return running
}

// recordRefusal records why the scheduled patch could not start. It sends at most one notification per
// opening of the window.
func (s *Service) recordRefusal(ctx context.Context, p ledger.Picture, status model.PatchScheduleStatus, attempt model.PatchAttempt) error {
	c := fsm.PatchAttempt{Schedule: status.Name, Attempt: attempt}
	switch last := status.Last; {
	case last == nil || last.Closes != attempt.Closes:
		id := sha256.Sum256([]byte(p.Cluster.ID + model.NoticePatchRefused + attempt.Closes + status.Name))
		c.Notice = &model.Notice{ID: "msg_" + hex.EncodeToString(id[:12]), Type: model.NoticePatchRefused, About: model.NoticeData{Cluster: p.Cluster.ID, Reason: attempt.Refusal},
			Text: strings.TrimSpace("the scheduled patch "+status.Name) + " could not start, and is tried again until " + attempt.Closes + ": " + attempt.Refusal}
	case last.Refusal == attempt.Refusal:
		return nil
	}
	return ledger.IgnoreConflict(s.ledger().Propose(ctx, fsm.OpPatchAttempt, c))
}
