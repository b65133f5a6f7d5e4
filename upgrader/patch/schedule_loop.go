package patch

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

const (
	schedulePoll = 2 * time.Second
	refusalPause = time.Minute      // before a refused patch is tried again
	reviewPause  = 10 * time.Minute // between two checks of a refused patch outside its window

	// The pause after a patch that has failed before any turn grows by retryStep, up to retryLimit.
	retryStep  = 30 * time.Second
	retryLimit = 10 * time.Minute
)

// schedulePause delays a schedule's next try. It ends early with the run that was in the way.
type schedulePause struct {
	since   time.Time
	earlier string // that run's ID, or ""
}

// RunSchedule starts the patches of each opening of each schedule's window while this member leads, until ctx is done.
func (s *Service) RunSchedule(ctx context.Context) error {
	pauses, reviewed := map[string]schedulePause{}, map[string]time.Time{} // by name
	return jobs.Poll(ctx, schedulePoll, s.Log, "could not start a scheduled patch", func(ctx context.Context) error {
		if !s.Cluster.Leading() {
			return nil
		}
		if stored, err := s.readSchedules(); len(stored) == 0 { // the facts cost much more
			return err
		}
		all, failed := turn.ReadProofFacts(s.Records, time.Now(), schedulesOf)
		for _, one := range all {
			status, earlier := one.PatchScheduleStatus, cmp.Or(one.earlier, &model.Upgrade{}).ID
			failed = errors.Join(failed, s.followSchedule(ctx, status.PatchSchedule))
			if last := pauses[status.Name]; last.earlier == earlier && time.Since(last.since) < refusalPause {
				continue
			}
			pause, err := s.startDue(ctx, status, time.Now())
			if pause {
				pauses[status.Name] = schedulePause{time.Now(), earlier}
			}
			failed = errors.Join(failed, err)
			if time.Since(reviewed[status.Name]) >= reviewPause {
				reviewed[status.Name] = time.Now()
				failed = errors.Join(failed, s.reviewRefusal(ctx, status, time.Now()))
			}
		}
		return failed
	})
}

// startDue starts a schedule's patch if its window is open, or records why it cannot. With pause set, the next try is to wait.
func (s *Service) startDue(ctx context.Context, status model.PatchScheduleStatus, now time.Time) (pause bool, err error) {
	w, err := timetext.ParseWindow(status.Window)
	if err != nil || !w.Open(now) {
		return false, err
	}
	if o, err := s.lookAtOpening(status.Name, now); err != nil || !o.due {
		return false, err
	}
	if err := s.Cluster.ReadIndex(ctx); err != nil {
		return false, err
	}
	o, err := s.lookAtOpening(status.Name, now)
	if err != nil || !o.due {
		return false, err
	}
	attempt := model.PatchAttempt{Closes: o.Closes, Missed: o.missed()}
	if o.schedule.served(now) {
		attempt.Upgrade = o.schedule.attempt.Upgrade // a refused retry must not make the opening look unused
	}
	switch up := o.schedule.earlier; {
	case up == nil:
		_, err = s.startNext(ctx, o)
	case up.Phase == model.PhaseFailed && now.Sub(timetext.Stored(up.Ended)) < repairGrace:
		return false, nil
	case up.Phase == model.PhaseFailed: // the suspects are only a guess until the host is healthy again
		attempt.Refusal = kind.Of(up).Name(up.Archive) + " has left a host unhealthy: see `" + kind.Command(up, "why") + "`"
		return false, s.recordRefusal(ctx, o, attempt, up) // no host is asked, so the next look needs no pause
	case up.Paused != nil || up.Stop:
		err = control.RefuseOpen(up)
	case bakesBeyond(up, w.Until(now).Sub(now)):
		if started, err := s.startNext(ctx, o); !isRefusal(err) {
			return !started, err // the search for hosts that are behind reads all their records
		}
		return true, nil
	case len(up.Options.First) > 0, up.Archive.Hosts.Undo,
		patch.Purpose(up) == model.PatchSearch, patch.Purpose(up) == model.PatchCatchUp:
		return false, nil // the next patch follows it in the same opening
	default:
		attempt.Upgrade = up.ID // it counts as this opening's patch
		c := fsm.PatchAttempt{Schedule: status.Name, Attempt: attempt}
		return false, ledger.IgnoreConflict(s.Propose(ctx, fsm.OpPatchAttempt, c))
	}
	if !isRefusal(err) {
		return false, err
	}
	attempt.Refusal = ledger.Brief(err)
	return true, s.recordRefusal(ctx, o, attempt, control.BarredBy(err))
}

// bakesBeyond reports whether a run's bake may outlast the rest of the window. Otherwise a catch-up would only race with it.
func bakesBeyond(up *model.Upgrade, rest time.Duration) bool {
	if !spec.Baking(up) || up.Bake == nil || bakeLeft(up) == 0 {
		return spec.AwaitsApproval(up)
	}
	return bakeLeft(up) > rest || up.Bake.Wait != nil
}

func isRefusal(err error) bool {
	return err != nil && (model.KindOf(err) == model.Conflict || model.KindOf(err) == model.Refused)
}

// standsFor reports whether a run does the work of a schedule.
func standsFor(up *model.Upgrade, schedule model.PatchSchedule) bool {
	order, more := up.Archive.Hosts, up.Options.More
	if purpose := patch.Purpose(up); purpose == model.PatchSearch || purpose == model.PatchCatchUp {
		return order.Scheduled.Schedule == schedule.Name && up.Options.Window == schedule.Window
	}
	options := cmp.Or(schedule.Options, &model.PatchOptions{})
	sameUpdates := patch.Updates(up) && len(order.Packages) == 0 && (schedule.Security || !order.Security)
	sameHosts := more[model.OptionOn] == options.On && more[model.OptionFirst] == options.First
	return sameUpdates && sameHosts && (up.Options.Window == "" || up.Options.Window == schedule.Window)
}
