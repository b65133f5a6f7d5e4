package patch

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

// route is a way on which updates reach hosts: an open run, or a schedule.
type route struct {
	rule     patch.ProofRule
	run      *model.Upgrade // nil for a schedule
	schedule scheduleFacts
	after    *model.Upgrade // the schedule's open patch, or nil
}

// routesOf returns the open runs, and then the schedules.
func routesOf(f turn.ProofFacts) (all []route, err error) {
	open := map[string]*model.Upgrade{} // by schedule
	for _, up := range f.Runs {
		if !patch.Updates(up) || up.Status() != "working" || up.Stop {
			continue
		}
		r := route{run: up}
		if r.rule, err = f.Rule(f.TermsOfRun(up)); err != nil {
			return nil, err
		}
		r.rule.OldLists = up.Bake == nil
		all = append(all, r)
		if patch.Purpose(up) == model.PatchRegular {
			open[up.Archive.Hosts.Scheduled.Schedule] = up
		}
	}
	schedules, err := schedulesOf(f)
	if err != nil {
		return nil, err
	}
	for _, s := range schedules {
		r := route{schedule: s, after: open[s.Name]}
		if r.rule, err = f.Rule(f.TermsOfSchedule(s.PatchSchedule)); err != nil {
			return nil, err
		}
		r.rule.OldLists = true
		all = append(all, r)
	}
	return all, nil
}

func isSecurity(u patch.Update) bool {
	return slices.ContainsFunc(u.Binaries, func(one model.PackageChange) bool { return one.Security })
}

// takes reports whether a route would bring an update to a host, and whether that host follows others.
func (r route) takes(id string, o patch.Offer, planned []patch.Update) (takes, follows bool) {
	if r.run != nil {
		if (patch.ProofRule{Withheld: r.run.Withheld}).Judge("", o).State == model.UpdateWithheld { // even if it was allowed since
			return false, false
		}
		row, order := r.run.Member(id), r.run.Archive.Hosts
		takesAll := len(order.Packages) == 0 && !order.Offline && cmp.Or(patch.Purpose(r.run), model.PatchRegular) == model.PatchRegular
		downloads := row != nil && row.Host == nil && takesAll && (!order.Security || isSecurity(o.Update))
		return downloads || slices.ContainsFunc(planned, o.Is), turn.FollowsProofs(r.run, id)
	}
	selected := !r.schedule.Security || isSecurity(o.Update)
	return selected && r.schedule.selects(id), r.rule.Staged && slices.Contains(r.schedule.others, id)
}

// bakeLeft returns how long a run will still watch its first hosts, if all goes well. up may be nil.
func bakeLeft(up *model.Upgrade) time.Duration {
	if up == nil || up.Bake != nil && up.Bake.Over {
		return 0
	}
	return max(0, spec.BakeTime(up.Options)-cmp.Or(up.Bake, &model.Bake{}).Passed)
}

// arrival returns the earliest time at which a route installs an update, or "" if none can be named.
func (r route) arrival(v patch.Verdict, follows bool, now time.Time) string {
	wait := v.Remaining
	switch {
	case v.Awaited && (r.run == nil || r.run.Bake == nil):
		wait = r.rule.Bake
	case !v.State.Admits() && v.State != model.UpdateBaking && v.State != model.UpdateUntried:
		return ""
	}
	switch {
	case r.run != nil && follows:
		return stamp(inWindow(r.run, now.Add(max(wait, bakeLeft(r.run)))))
	case r.run != nil:
		return stamp(inWindow(r.run, now))
	}
	open := r.schedule.open.Next
	begins := now.Add(bakeLeft(r.after))
	switch {
	case v.State == model.UpdateProven: // a catch-up does not wait for the open patch
		begins = now
	case v.State == model.UpdateBaking && r.after != nil:
		wait = max(0, wait-bakeLeft(r.after))
	}
	begins = open(begins)
	if r.schedule.served(begins) {
		begins = open(r.schedule.open.Until(begins))
	}
	if v.State == model.UpdateUntried { // its wait needs no run
		wait = max(0, wait-begins.Sub(now))
	}
	return stamp(open(begins.Add(wait)))
}

// withHolds applies a host's blackouts and alerts to the arrival of an update.
func (r route) withHolds(p ledger.Picture, id string, u model.PendingUpdate) model.PendingUpdate {
	if u.Arrives == "" || p.Holds.Empty() {
		return u
	}
	arrives := timetext.Stored(u.Arrives)
	holds := p.Holds.BlackoutsOn([]string{id}, p.Estate(), arrives)
	if r.run == nil {
		u.Arrives = stamp(r.schedule.nextFreeFor(p, arrives, id))
	} else {
		u.Arrives = stamp(runFreeFor(p, r.run, arrives, id))
		holds = p.HoldsOf(r.run, arrives)
	}
	for _, h := range holds {
		if slices.Contains(h.Hosts, id) {
			u.Why = strings.TrimPrefix(u.Why+"; it waits for "+h.Why, "; ")
		}
	}
	return u
}

// halt says why the open patch of a route stands still, or returns "".
func (r route) halt() string {
	switch up := cmp.Or(r.run, r.after); {
	case up == nil:
	case up.Paused != nil:
		return "run " + target.Short(up.ID) + " is paused"
	case spec.AwaitsApproval(up):
		return "run " + target.Short(up.ID) + " waits for an approval"
	case up.Bake != nil && up.Bake.Wait != nil:
		return "the bake waits for " + up.Bake.Wait.Why
	}
	return ""
}

// inWindow returns the first time from t on at which a run may begin a turn.
func inWindow(up *model.Upgrade, t time.Time) time.Time {
	if w, err := timetext.ParseWindow(up.Options.Window); err == nil {
		return w.Next(t)
	}
	return t
}
