package patch

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
)

// This file chooses the hosts on which a schedule tries the suspects of a failure.

// reportDelay is the time after which a host's record is sure to list an undone update as pending.
const reportDelay = time.Hour

// suspectsByHost returns the suspects that each of a schedule's first hosts is to try. A suspect stays with the host on which it has
// failed, until it is superseded. If that host was removed, the next first host that can undo it takes over.
func suspectsByHost(v *fsm.View, members map[string]model.Member, first []string, now time.Time) (map[string][]model.Withheld, error) {
	open, err := v.Withheld()
	if err != nil {
		return nil, err
	}
	open = slices.DeleteFunc(open, func(w model.Withheld) bool { return w.SearchOn == "" })
	all := map[string][]model.Withheld{}
	for _, id := range first {
		if len(open) == 0 {
			break
		}
		pending, err := pendingOn(v, members[id].Name)
		if err != nil {
			return nil, err
		}
		state, err := v.PatchState(id)
		if err != nil {
			return nil, err
		}
		takes := func(w model.Withheld) bool {
			isPending := patch.Withholds(w.PackageVersion, pending, nil)
			if _, exists := members[w.SearchOn]; !exists {
				return isPending && state != nil && state.Undo
			}
			return w.SearchOn == id && (isPending || now.Sub(timetext.Stored(w.At)) < reportDelay)
		}
		var rest []model.Withheld
		for _, w := range open {
			if takes(w) {
				all[id] = append(all[id], w)
			} else {
				rest = append(rest, w)
			}
		}
		open = rest
	}
	return all, nil
}

// pendingOn returns the updates that a host has last recorded.
func pendingOn(v *fsm.View, name string) (pending []model.PackageChange, err error) {
	h, err := v.RecordedHost(name)
	for _, one := range h.Pending {
		pending = append(pending, one.PackageChange)
	}
	return pending, err
}

func (o opening) searches(v *fsm.View) (all []choice, err error) {
	if o.NoSearch || o.Failures >= fsm.SearchLimit {
		return nil, nil
	}
	byHost, err := suspectsByHost(v, o.Members, o.schedule.first, o.now)
	for _, id := range o.schedule.first {
		suspects := patch.NextTry(byHost[id], o.KeptBack)
		if len(suspects) == 0 {
			continue
		}
		search := model.ScheduledPatch{Purpose: model.PatchSearch, Suspects: suspects, WithNeeded: o.KeptBack[suspects[0].String()] > 0}
		all = append(all, choice{search, []string{id}})
	}
	return all, err
}
