package patch

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
)

// This file finds the waits for blackouts and alerts, in runs of every kind.

func alertWaits(f facts) (all []wait) {
	inRun := map[string]bool{} // by source
	for _, up := range f.Runs {
		due := f.DueHolds(up, f.now)
		for _, h := range f.HoldsOf(up, f.now) {
			stopsBake := spec.Baking(up) && len(h.First) > 0
			stopsTurn := slices.ContainsFunc(due, func(other lease.RunHold) bool { return other.Cause == h.Cause && other.Name == h.Name })
			since := max(h.Since, up.Since)
			_, hadWindow := f.firstOpening(up, since)
			costsTurn := stopsTurn && hadWindow && up.Paused == nil && up.Turn == nil
			if h.Cause == model.WaitBlackout || !(stopsBake || costsTurn) {
				continue
			}
			w := f.newWait(h.Cause, "alerts/"+h.Name+"/"+up.ID, up.ID, since, h.Why, h.Hosts...)
			w.names = []string{h.Name}
			if h.Cause == model.WaitAlert && patch.Updates(up) && f.hasPatched(up, f.Holds.Source(h.Name).On) {
				w.Cause = "alert-bake"
			}
			inRun[h.Name] = inRun[h.Name] || h.Cause == model.WaitAlertsUnknown
			all = append(all, w)
		}
	}
	for _, s := range f.Holds.Sources {
		if h := s.Unknown(); h.Cause != "" && !inRun[s.Name] {
			w := f.newWait("alerts-silent", "alerts/"+s.Name, "", h.Since, h.Why, hostsOn(f.Picture, s.On)...)
			w.names = []string{s.Name}
			all = append(all, w)
		}
	}
	return all
}

// hasPatched reports whether a run has given a turn to a host of a selector.
func (f facts) hasPatched(up *model.Upgrade, selector string) bool {
	on := hostsOn(f.Picture, selector)
	return slices.ContainsFunc(up.Members, func(row model.Progress) bool { return row.Step == model.StepDone && slices.Contains(on, row.ID) })
}

func blackoutWaits(f facts) (all []wait) {
	for _, h := range f.Holds.BlackoutsOn(hostsOn(f.Picture, ""), f.Estate(), f.now) {
		w := f.newWait(h.Cause, "blackout/"+h.Name, "", h.Since, h.Why, h.Hosts...)
		w.Until = h.Until
		all = append(all, w)
	}
	return all
}
