package patch

import (
	"slices"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
)

// This file says after which run the fault of a service began. An undo of any other run would take good updates back, and
// withhold them.

// leftDown finds the services that a run has left down before it was stopped or replaced. It needs no schedule.
func leftDown(f facts) (all []wait) {
	for _, one := range f.LeftDown {
		if one.OfHosts && !f.isInHand(one.Member) {
			w := f.newWait("left-down", "ill/"+one.Run+"/"+one.Member, one.Run, one.Since, "", one.Member)
			w.names = []string{one.Service}
			all = append(all, w)
		}
	}
	return all
}

// isInHand reports whether a host is in a turn or a maintenance, or has failed in an open run. That has its own wait.
func (f facts) isInHand(id string) bool {
	if _, isOut := f.Estate().Of(id); isOut {
		return true
	}
	return slices.ContainsFunc(hostRuns(f.Picture), func(up *model.Upgrade) bool {
		row := up.Member(id)
		return row != nil && needsRepair(f.Picture, up, *row)
	})
}

func (f facts) wasLeftDown(id, service string) bool {
	return slices.ContainsFunc(f.LeftDown, func(one model.LeftDown) bool { return one.Member == id && one.Service == service })
}

// addRecent reads the runs that may have come between a patch and the oldest fault of a service.
func (f *facts) addRecent(v *fsm.View) (err error) {
	if !slices.ContainsFunc(byName(f.Members), hasIllService) {
		return nil
	}
	oldest := model.Stamp(f.now)
	for _, t := range f.troubles.Open {
		if t.Type == model.NoticeServiceUnhealthy {
			oldest = min(oldest, t.Since)
		}
	}
	f.recent, err = v.EndedSince(model.Stamp(timetext.Stored(oldest).Add(-patchEffectTime)))
	return err
}

// turnBetween reports whether a run other than a patch has worked on a host's services or packages between two times. A
// turn that has taken its own updates back counts too, since its scripts may have left something behind.
func (f facts) turnBetween(id, run, from, to string) bool {
	runs := slices.Clone(f.Runs)
	for i := range f.recent {
		runs = append(runs, &f.recent[i])
	}
	for _, up := range runs {
		samePatch := patch.IsPatch(up) && patch.PatchID(up) == run
		if samePatch || kind.Of(up).MovesCluster {
			continue
		}
		for _, row := range up.Members {
			untouched := patch.IsPatch(up) && patch.Untouched(row)
			if row.ID == id && !untouched && row.Claimed > from && row.Claimed <= to {
				return true
			}
		}
	}
	return false
}
