package hosts

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/estate/proof"
	"github.com/theseusd/theseus/internal/estate/update"
	"github.com/theseusd/theseus/internal/estate/withheld"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/window"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/internal/hosts/proving"
)

// Updates returns the pending updates with the verdicts of proof.Rule, or only those of one package. It reads only the records.
func (s *Service) Updates(name string, now time.Time) (model.HostUpdates, error) {
	return proving.Read(s.Records, now, func(f proving.Facts) (none model.HostUpdates, err error) {
		if !proving.Applies(f.Cluster) {
			return none, model.Problemf(model.Refused, "the cluster is at protocol level %d, which keeps no record of updates: "+
				"complete an upgrade of every member to this release", f.Cluster.Level)
		}
		if err := withheld.Check(model.PackageVersion{Package: name}); name != "" && err != nil {
			return none, err
		}
		l := updateList{Facts: f, now: now, name: name, places: map[string]int{}, known: map[string]string{}}
		if l.routes, err = routesOf(f); err != nil {
			return none, err
		}
		byName := func(a, b model.Member) int { return natural.Compare(a.Name, b.Name) }
		for _, m := range slices.SortedFunc(maps.Values(f.Members), byName) {
			if err := l.addHost(m); err != nil {
				return none, err
			}
		}
		return l.result()
	})
}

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
		return slices.ContainsFunc(planned, o.Is), proving.Follows(r.run, id)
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
	if up := cmp.Or(r.run, r.after); up != nil && (up.Paused != nil || up.Bake != nil && up.Bake.Wait != nil) {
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
	case r.run != nil, v.State == model.UpdateProven && r.after != nil:
		return stamp(open(now))
	}
	begins := open(now.Add(bakeLeft(r.after)))
	if err == nil && served(model.PatchScheduleStatus{Last: r.last}, w, begins) {
		begins = open(w.Until(begins))
	}
	return stamp(open(begins.Add(wait)))
}

// comesToFirstHosts reports whether an update is unproven only because the first hosts have yet to install it.
func (r route) comesToFirstHosts(o proof.Offer, v proof.Verdict) bool {
	if v.State != model.UpdateUnproven || r.run != nil && r.run.Bake != nil {
		return false
	}
	offered := func(own proof.Offer) bool { return own.Is(o.Update) && heldBecause(own.Update) == "" }
	for _, h := range r.rule.First {
		if slices.Contains(v.Hosts, h.Name) && !slices.ContainsFunc(h.Offers, offered) {
			return false
		}
	}
	return true
}

// updateList gathers the hosts for which an update is in the same state.
type updateList struct {
	proving.Facts
	model.HostUpdates
	now    time.Time
	name   string
	routes []route
	places map[string]int    // in Updates
	known  map[string]string // the source of each package, if name is set
}

func (l *updateList) addHost(m model.Member) error {
	state, err := l.PatchState(m.ID)
	if err != nil {
		return err
	}
	h, err := l.Host(m.ID)
	if err != nil {
		return err
	}
	if state == nil || state.Unknown || len(h.Packages) == 0 {
		l.Unknown = append(l.Unknown, m.Name)
	}
	if state == nil {
		return nil
	}
	if l.name != "" {
		for name, p := range h.Packages {
			l.known[name] = cmp.Or(p.Source, name)
			l.known[l.known[name]] = l.known[name]
		}
	}
	planned := map[*model.Upgrade][]update.Update{}
	for _, up := range l.Runs() {
		planned[up] = proving.Planned(up, m.ID)
	}
	for _, o := range h.Offers {
		if u := l.judge(m.ID, h.Platform, o, planned); !o.Gone || u.State == model.UpdateProven {
			l.add(m.Name, u)
		}
	}
	return nil
}

// judge returns the state of an update on the first run that has it, or else on the schedule that brings it soonest.
func (l *updateList) judge(id string, platform update.Platform, o proof.Offer,
	planned map[*model.Upgrade][]update.Update) model.PendingUpdate {
	shown := func(v proof.Verdict) model.PendingUpdate {
		return model.PendingUpdate{JudgedUpdate: v.Shown(o.Update), Security: isSecurity(o.Update), Platform: string(platform),
			Installed: v.Installed, WaitsFor: v.Hosts, FirstSeen: o.Seen}
	}
	if why := heldBecause(o.Update); why != "" {
		return shown(proof.Verdict{State: model.UpdateHeld, Why: why})
	}
	var best *model.PendingUpdate
	for _, r := range l.routes {
		takes, follows := r.takes(id, o, planned[r.run])
		if !takes {
			continue
		}
		r.rule.Staged = follows
		v := r.rule.Judge(platform, o)
		u := shown(v)
		u.Arrives = r.arrival(o, v, follows, l.now)
		if r.run != nil {
			u.Run = r.run.ID
			return u
		}
		if best == nil || u.Arrives != "" && (best.Arrives == "" || u.Arrives < best.Arrives) {
			best = &u
		}
	}
	if best != nil {
		return *best
	}
	v := proof.Rule{Withheld: withheld.Versions(l.Withheld)}.Judge(platform, o)
	v.Why = cmp.Or(v.Why, "no run or schedule installs it")
	return shown(v)
}

func (l *updateList) add(name string, u model.PendingUpdate) {
	key := strings.Join([]string{u.Source, u.Version, u.Platform, string(u.State), u.Why, u.Run}, "\n")
	i, known := l.places[key]
	if !known {
		i = len(l.Updates)
		l.places[key] = i
		l.Updates = append(l.Updates, u)
	}
	all := &l.Updates[i]
	all.Hosts = append(all.Hosts, name)
	all.Packages = local.AppendMissing(all.Packages, u.Packages...)
	all.Security = all.Security || u.Security
	all.FirstSeen = min(all.FirstSeen, u.FirstSeen)
	all.Arrives = max(all.Arrives, u.Arrives)
}

func (l *updateList) result() (model.HostUpdates, error) {
	result := model.HostUpdates{Updates: []model.PendingUpdate{}, Unknown: l.Unknown}
	for _, u := range l.Updates {
		if l.name == "" || u.Source == cmp.Or(l.known[l.name], l.name) || slices.Contains(u.Packages, l.name) {
			result.Updates = append(result.Updates, u)
		}
	}
	if l.name != "" && l.known[l.name] == "" && len(result.Updates) == 0 {
		return result, model.Problemf(model.NotFound, "no enabled host has the package %s: check the name", l.name).About("hosts", "updates")
	}
	slices.SortStableFunc(result.Updates, func(a, b model.PendingUpdate) int { return cmp.Compare(a.Source, b.Source) })
	return result, nil
}
