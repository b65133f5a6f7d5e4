package hosts

import (
	"cmp"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/estate/proof"
	"github.com/theseusd/theseus/internal/estate/update"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/internal/text/window"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/hosts/proving"
)

// route is a way on which updates reach hosts: an open run, or a schedule.
type route struct {
	rule          proof.Rule
	window        string
	run           *model.Upgrade // nil for a schedule
	security      bool
	first, others []string
	after         *model.Upgrade      // the schedule's open patch, or nil
	last          *model.PatchAttempt // of the schedule
}

// routesOf returns the open runs, and then the schedules.
func routesOf(f proving.Facts) (all []route, err error) {
	open := map[string]*model.Upgrade{} // by schedule
	for _, up := range f.Runs() {
		if !hostrun.Updates(up) || up.Status() != "working" || up.Stop {
			continue
		}
		r := route{run: up, window: up.Options.Window}
		if r.rule, err = f.Rule(f.TermsOfRun(up)); err != nil {
			return nil, err
		}
		all = append(all, r)
		if hostrun.Purpose(up) == model.PatchRegular {
			open[up.Archive.Hosts.Scheduled.Schedule] = up
		}
	}
	for _, s := range f.Schedules {
		r := route{window: s.Window, security: s.Security, after: open[s.Name], last: s.Last}
		r.first, r.others = hostsOf(f.Picture, s.PatchSchedule)
		if r.rule, err = f.Rule(f.TermsOfSchedule(s.PatchSchedule)); err != nil {
			return nil, err
		}
		all = append(all, r)
	}
	return all, nil
}

func isSecurity(u update.Update) bool {
	return slices.ContainsFunc(u.Binaries, func(one model.PackageChange) bool { return one.Security })
}

// heldBecause returns why a host's own settings leave an update out, or "".
func heldBecause(u update.Update) string {
	if why := u.Binaries[0].LeftOut; why != system.LeftOutWithheld {
		return why
	}
	return ""
}

// takes reports whether a route would bring an update to a host, and whether that host follows others.
func (r route) takes(id string, o proof.Offer, planned []update.Update) (takes, follows bool) {
	if r.run != nil {
		row, order := r.run.Member(id), r.run.Archive.Hosts
		takesAll := len(order.Packages) == 0 && !order.Offline && cmp.Or(hostrun.Purpose(r.run), model.PatchRegular) == model.PatchRegular
		downloads := row != nil && row.Host == nil && takesAll && (!order.Security || isSecurity(o.Update))
		return downloads || slices.ContainsFunc(planned, o.Is), proving.Follows(r.run, id)
	}
	isOther := slices.Contains(r.others, id)
	selected := !r.security || isSecurity(o.Update)
	return selected && (isOther || slices.Contains(r.first, id)), isOther && r.rule.Staged
}

// bakeLeft returns how long a run will still watch its first hosts, if all goes well. up may be nil.
func bakeLeft(up *model.Upgrade) time.Duration {
	if up == nil || up.Bake != nil && up.Bake.Over {
		return 0
	}
	return max(0, dispatch.BakeTime(up.Options)-cmp.Or(up.Bake, &model.Bake{}).Passed)
}

// arrival returns the earliest time at which a route installs an update, or "" if none can be named.
func (r route) arrival(o proof.Offer, v proof.Verdict, follows bool, now time.Time) string {
	wait := v.Remaining
	switch {
	case r.comesToFirstHosts(o, v):
		wait = r.rule.Bake
	case !v.State.Admits() && v.State != model.UpdateBaking && v.State != model.UpdateUntried:
		return ""
	}
	w, err := window.Parse(r.window)
	open := func(t time.Time) time.Time {
		if err != nil { // the run has no window
			return t
		}
		return w.Next(t)
	}
	switch {
	case r.run != nil && follows:
		return stamp(open(now.Add(max(wait, bakeLeft(r.run)))))
	case r.run != nil:
		return stamp(open(now))
	}
	begins := now.Add(bakeLeft(r.after))
	switch {
	case v.State == model.UpdateProven: // a catch-up does not wait for the open patch
		begins = now
	case v.State == model.UpdateBaking && r.after != nil:
		wait = max(0, wait-bakeLeft(r.after))
	}
	begins = open(begins)
	if err == nil && served(model.PatchScheduleStatus{Last: r.last}, w, begins) {
		begins = open(w.Until(begins))
	}
	if v.State == model.UpdateUntried { // its wait needs no run
		wait = max(0, wait-begins.Sub(now))
	}
	return stamp(open(begins.Add(wait)))
}

// halt says why the open patch of a route stands still, or returns "".
func (r route) halt() string {
	switch up := cmp.Or(r.run, r.after); {
	case up == nil:
	case up.Paused != nil:
		return "run " + target.Short(up.ID) + " is paused"
	case up.Bake != nil && up.Bake.Wait != nil:
		return "the bake waits for " + up.Bake.Wait.Why
	}
	return ""
}

// comesToFirstHosts reports whether an update is unproven only because the first hosts have yet to install it.
func (r route) comesToFirstHosts(o proof.Offer, v proof.Verdict) bool {
	if v.State != model.UpdateUnproven || r.run != nil && r.run.Bake != nil {
		return false
	}
	offered := func(own proof.Offer) bool { return own.Is(o.Update) && heldBecause(own.Update) == "" }
	for _, h := range r.rule.First {
		if slices.Contains(v.Hosts, h.Name) && (h.Unpatchable || !slices.ContainsFunc(h.Offers, offered)) {
			return false
		}
	}
	return true
}
