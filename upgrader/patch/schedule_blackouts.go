package patch

import (
	"cmp"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file applies the blackouts to the schedules.

// nextFree returns the first time from t on at which the window is open, and a patch could give a host its turn.
func (s scheduleFacts) nextFree(p ledger.Picture, t time.Time) time.Time {
	if len(s.first) > 0 || len(s.others) == 0 || len(p.Holds.Blackouts) == 0 {
		return s.nextFreeFor(p, t, s.first...)
	}
	var times []time.Time
	for _, id := range s.others {
		times = append(times, s.nextFreeFor(p, t, id))
	}
	return slices.MinFunc(times, time.Time.Compare)
}

// nextFreeFor is like nextFree for all of some hosts.
func (s scheduleFacts) nextFreeFor(p ledger.Picture, t time.Time, ids ...string) time.Time {
	if slices.Contains(s.Options.Ignore, model.IgnoreBlackout) {
		return s.open.Next(t)
	}
	return p.Holds.NextFree(ids, p.Estate(), s.open.Next, t)
}

// runFreeFor is like nextFreeFor for the window of a run.
func runFreeFor(p ledger.Picture, up *model.Upgrade, t time.Time, ids ...string) time.Time {
	if up.Archive.Hosts.Undo || slices.Contains(up.Options.Ignore, model.IgnoreBlackout) {
		return inWindow(up, t)
	}
	return p.Holds.NextFree(ids, p.Estate(), func(t time.Time) time.Time { return inWindow(up, t) }, t)
}

// runFree is like nextFree for the waiting hosts of a run.
func runFree(p ledger.Picture, up *model.Upgrade, t time.Time) time.Time {
	var times []time.Time
	for _, row := range up.Members {
		if row.Step == model.StepWaiting && len(p.Holds.Blackouts) > 0 {
			times = append(times, runFreeFor(p, up, t, row.ID))
		}
	}
	if len(times) == 0 {
		return inWindow(up, t)
	}
	return slices.MinFunc(times, time.Time.Compare)
}

// setAside returns those of a schedule's other hosts that a blackout holds for the rest of the open window, unless that is all of them.
// A run that waited for them would keep the next patches from the rest.
func setAside(p ledger.Picture, up *model.Upgrade, others []string, now time.Time) []string {
	if len(p.Holds.Blackouts) == 0 || bakeLeft(up) > 0 {
		return nil
	}
	w, err := timetext.ParseWindow(up.Options.Window)
	if err != nil || !w.Open(now) {
		return nil
	}
	held := those(others, func(id string) bool { return runFreeFor(p, up, now, id).After(w.Until(now)) })
	if len(held) == len(others) {
		return nil
	}
	return held
}

// windows returns model.Patching.Windows.
func (f facts) windows() (all []model.PatchWindow) {
	const most, days = 8, 42
	for _, s := range f.schedules {
		until := f.now
		for range most {
			from := s.open.Next(until)
			if from.After(f.now.AddDate(0, 0, days)) {
				break
			}
			until = s.open.Until(from)
			w := model.PatchWindow{Schedule: s.Name, From: stamp(from), Until: stamp(until)}
			for _, b := range f.Holds.Blackouts {
				overlaps := timetext.Stored(b.From).Before(until) && timetext.Stored(b.Until).After(from)
				if overlaps && slices.ContainsFunc(hostsOn(f.Picture, b.On), s.selects) {
					w.Blackouts = append(w.Blackouts, b.Name)
				}
			}
			all = append(all, w)
		}
	}
	slices.SortStableFunc(all, func(a, b model.PatchWindow) int { return cmp.Compare(a.From, b.From) })
	return all
}

// delays reports whether a blackout on one of a schedule's other hosts prolongs a wait. It does for the first hosts too, since
// their next patch follows the open one.
func (f facts) delays(s scheduleFacts, id string, w wait) bool {
	waits := func(id string) bool { return slices.Contains(w.Hosts, f.Members[id].Name) }
	return waits(id) || slices.ContainsFunc(s.first, waits)
}
