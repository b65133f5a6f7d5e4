package patch

import (
	"cmp"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

// scheduleFacts is the state of a schedule. Its loop, the waits and `theseus host updates` all read this one.
type scheduleFacts struct {
	model.PatchScheduleStatus // its Options are not nil

	open          timetext.Window
	first, others []string // IDs
	progress      fsm.ScheduleProgress
	attempt       model.PatchAttempt // the last one
	earlier       *model.Upgrade     // see earlierPatch
}

func schedulesOf(f turn.ProofFacts) (all []scheduleFacts, err error) {
	for _, status := range f.Schedules {
		s := scheduleFacts{PatchScheduleStatus: status}
		if s.open, err = timetext.ParseWindow(s.Window); err != nil {
			return nil, err
		}
		if s.progress, err = f.View.ScheduleProgress(s.Name); err != nil {
			return nil, err
		}
		s.Options = cmp.Or(s.Options, &model.PatchOptions{})
		s.first, s.others = label.Scheduled(s.PatchSchedule, f.Members, f.Labels)
		s.attempt = s.lastAttempt(f.Picture)
		s.earlier = s.earlierPatch(f.Picture)
		s.Waits = describeEarlier(s.earlier)
		s.Next = stamp(s.nextAttempt(f.Picture, f.Now))
		all = append(all, s)
	}
	return all, nil
}

func (s scheduleFacts) selects(id string) bool {
	return slices.Contains(s.first, id) || slices.Contains(s.others, id)
}

// served reports whether a patch has already started in the opening around a time. An opening is known by its end.
func (s scheduleFacts) served(t time.Time) bool {
	return s.attempt.Upgrade != "" && s.attempt.Closes == stamp(s.open.Until(t))
}

// nextAttempt returns when the schedule may next start a patch.
func (s scheduleFacts) nextAttempt(p ledger.Picture, now time.Time) time.Time {
	opens := s.nextFree(p, now)
	if !s.served(opens) || s.progress.In(s.attempt.Closes).GoesOn {
		return opens
	}
	up := p.ByID(s.attempt.Upgrade)
	if !patch.Retriable(up) {
		return s.nextFree(p, s.open.Until(opens))
	}
	failed := timetext.Stored(up.Since)
	if due := failed.Add(min(time.Duration(up.ScheduledTry)*retryStep, retryLimit)); due.After(now) {
		return s.nextFree(p, due)
	}
	return opens
}
