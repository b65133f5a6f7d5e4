package patch

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/patch/turn"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// Updates returns the pending updates with the verdicts of patch.ProofRule, or only those of one package. It reads only the records.
func (s *Service) Updates(name string, now time.Time) (model.HostUpdates, error) {
	return turn.ReadProofFacts(s.Records, now, func(f turn.ProofFacts) (none model.HostUpdates, err error) {
		if err := patch.CheckWithheld(model.PackageVersion{Package: name}); name != "" && err != nil {
			return none, err
		}
		l, err := listUpdates(f, name)
		if err != nil {
			return none, err
		}
		return l.result()
	})
}

func listUpdates(f turn.ProofFacts, name string) (l updateList, err error) {
	l = updateList{ProofFacts: f, name: name, places: map[string]int{}, known: map[string]string{}, platforms: map[string]patch.Platform{}}
	if l.routes, err = routesOf(f); err != nil {
		return l, err
	}
	if l.troubles, err = f.View.Troubles(); err != nil {
		return l, err
	}
	for _, m := range byName(f.Members) {
		if err := l.addHost(m); err != nil {
			return l, err
		}
	}
	slices.SortStableFunc(l.Updates, func(a, b model.PendingUpdate) int { return cmp.Compare(a.Source, b.Source) })
	return l, nil
}

func byName(members map[string]model.Member) []model.Member {
	return slices.SortedFunc(maps.Values(members), func(a, b model.Member) int { return natural.Compare(a.Name, b.Name) })
}

// updateList gathers the hosts for which an update is in the same state.
type updateList struct {
	turn.ProofFacts
	model.HostUpdates
	name      string
	routes    []route
	troubles  fsm.Troubles
	places    map[string]int            // in Updates
	known     map[string]string         // the source of each package, if name is set
	platforms map[string]patch.Platform // by ID
}

func (l *updateList) addHost(m model.Member) error {
	state, err := l.View.PatchState(m.ID)
	if err != nil {
		return err
	}
	h, err := l.Host(m.ID)
	if err != nil {
		return err
	}
	l.platforms[m.ID] = h.Platform
	if state == nil || state.Unknown || len(h.Packages) == 0 || l.troubles.DownSince(m.ID) != "" {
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
	planned := map[*model.Upgrade][]patch.Update{}
	for _, up := range l.Runs {
		planned[up] = turn.PlannedUpdates(up, m.ID)
	}
	for _, o := range h.Offers {
		u := l.judge(m.ID, h.Platform, o, planned)
		if !o.Gone || u.State == model.UpdateProven {
			l.add(m.Name, u)
		}
		if !o.Gone && u.State == model.UpdateWithheld {
			if err := l.addUnavailable(m, h, o); err != nil {
				return err
			}
		}
	}
	return nil
}

// addUnavailable adds the proven version that a withheld one has replaced before a host could download it. No patch sees that
// version any more, so nothing else would name it.
func (l *updateList) addUnavailable(m model.Member, h patch.Proof, successor patch.Offer) error {
	for _, r := range l.routes {
		if r.run != nil || !slices.Contains(r.schedule.others, m.ID) {
			continue
		}
		u, found := r.rule.ProvenBefore(h, successor)
		if !found {
			continue
		}
		security, err := l.wasSecurity(u, r.schedule.first)
		if err != nil {
			return err
		}
		v := patch.Verdict{State: model.UpdateUnavailable,
			Why: "it is proven, but the withheld " + successor.Version() + " has replaced it: install it by hand, or wait for the next version"}
		l.add(m.Name, model.PendingUpdate{JudgedUpdate: v.Shown(u), Security: security, Platform: string(h.Platform),
			Installed: r.rule.Judge(h.Platform, patch.Offer{Update: u}).Installed, FirstSeen: successor.Seen})
		break
	}
	return nil
}

// wasSecurity reports whether one of some hosts has received an update as a security update.
func (l *updateList) wasSecurity(u patch.Update, ids []string) (bool, error) {
	hosts, err := l.View.Received(ids...)
	for _, in := range slices.Concat(slices.Collect(maps.Values(hosts))...) {
		for _, got := range patch.GroupUpdates(in.Packages, in.Sources) {
			if (patch.Offer{Update: got}).Is(u) && isSecurity(got) {
				return true, nil
			}
		}
	}
	return false, err
}

// judge returns the state of an update on the first run that has it, or else on the schedule that brings it soonest.
func (l *updateList) judge(id string, platform patch.Platform, o patch.Offer,
	planned map[*model.Upgrade][]patch.Update) model.PendingUpdate {
	shown := func(v patch.Verdict) model.PendingUpdate {
		if v.State == model.UpdateWithheld {
			v.Why = cmp.Or(withheldReason(l.Withheld, o.Update), v.Why)
		}
		return model.PendingUpdate{JudgedUpdate: v.Shown(o.Update), Security: isSecurity(o.Update), Platform: string(platform),
			Installed: v.Installed, WaitsFor: v.Hosts, FirstSeen: o.Seen}
	}
	if why := o.Held(); why != "" {
		return shown(patch.Verdict{State: model.UpdateHeld, Why: patch.KeptBack("the host", why)})
	}
	var away string
	if l.troubles.DownSince(id) != "" {
		away = "the host is down"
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
		u.Arrives = r.arrival(v, follows, l.Now)
		u = r.withHolds(l.Picture, id, u)
		if why := cmp.Or(away, r.halt()); why != "" && u.Arrives != "" {
			u.Why, u.Arrives = why, ""
		}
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
	v := patch.ProofRule{Withheld: patch.WithheldVersions(l.Withheld)}.Judge(platform, o)
	v.Why = cmp.Or(v.Why, "no run or schedule installs it")
	return shown(v)
}

// withheldReason returns the reason of the entry that withholds an update, or "" if only its run still does.
func withheldReason(entries []model.Withheld, u patch.Update) string {
	sources := map[string]string{}
	for _, one := range u.Binaries {
		sources[system.BareName(one.Name)] = u.Source
	}
	for _, entry := range entries {
		if len(patch.WithheldNames(u.Binaries, []model.PackageVersion{entry.PackageVersion}, sources)) > 0 {
			return view.WithheldReason(entry)
		}
	}
	return ""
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
	all.Arrives = min(all.Arrives, u.Arrives)
}

func (l *updateList) result() (model.HostUpdates, error) {
	result := model.HostUpdates{Updates: []model.PendingUpdate{}, Unknown: l.Unknown}
	source := cmp.Or(l.known[l.name], patch.CanonicalName(l.name))
	for _, u := range l.Updates {
		if l.name == "" || u.Source == source || slices.Contains(u.Packages, l.name) || patch.NamesKernelOf(l.name, u.Packages) {
			result.Updates = append(result.Updates, u)
		}
	}
	isKnown := l.known[source] != "" || patch.NamesKernelOf(l.name, slices.Collect(maps.Keys(l.known)))
	if l.name != "" && !isKnown && len(result.Updates) == 0 {
		nearest := hint(natural.Nearest(l.name, slices.Collect(maps.Keys(l.known))))
		return result, model.Problemf(model.NotFound, "no enabled host has the package %s%s: check the name", l.name, nearest).
			About("hosts", "updates")
	}
	return result, nil
}
