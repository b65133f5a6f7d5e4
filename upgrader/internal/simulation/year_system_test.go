package simulation

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/condition"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
)

// This file gives the hosts of a year packages with versions, and an archive that has only the latest of each.

// defect is the effect of a bad version.
type defect string

const (
	breaksDB    defect = "breaks db"
	regresses   defect = "breaks db days later"
	failsScript defect = "fails to install"
	losesRoute  defect = "loses a route"
	cutsLink    defect = "takes the link down"
	losesHost   defect = "keeps its host from booting"
)

// The update of dependent needs the latest version of dependency.
const dependent, dependency = "tool1", "tool2"

// securityTool is the package whose updates are security updates.
const securityTool = "tool5"

// release is one version of a package. Its number is its index in the package's list.
type release struct {
	week   int
	defect defect
	framed bool // it is good, but the evidence of a failed bake points to it
	shows  bool // a regression has begun
}

// packageState is the package manager of one host.
type packageState struct {
	versions   map[string]int
	withheld   []model.PackageVersion
	lists      map[string]*frozenList           // by run
	kept       map[string][]model.PackageChange // by the ID of a patch
	noRefresh  bool
	notEnabled bool
	cutOff     bool
	killedAt   time.Time // when its daemon is killed, unless it is zero
}

func newPackageState() packageState {
	return packageState{versions: map[string]int{}, lists: map[string]*frozenList{}, kept: map[string][]model.PackageChange{}}
}

type frozenList struct {
	changes []model.PackageChange
	changed []model.PackageChange
	patch   string // see host.Lineage
	undo    bool
	begun   time.Time
	failed  []string
}

func number(version string) int {
	n, _ := strconv.Atoi(version)
	return n
}

// hasDefect reports whether a host has a version with a defect in effect.
func (w *world) hasDefect(m *member, d defect) bool {
	for name, n := range m.versions {
		if r := w.archive[name][n]; r.defect == d && (d != regresses || r.shows) {
			return true
		}
	}
	return false
}

// showDefects makes a host's service as healthy as its versions allow.
func (w *world) showDefects(m *member) {
	m.cutOff = w.hasDefect(m, cutsLink)
	m.broken = w.hasDefect(m, breaksDB) || w.hasDefect(m, regresses)
	if m.broken {
		m.instances[0].flaw = unhealthy
	}
}

// stepYear kills a daemon if that is due, and ends the leadership of one that is cut off.
func (w *world) stepYear(m *member) {
	if !m.killedAt.IsZero() && time.Now().After(m.killedAt) {
		m.killedAt = time.Time{}
		w.note(m.id, "is killed")
		w.stop(m, time.Second)
	}
	if m.cutOff && w.leader == m {
		w.leader = nil
	}
}

// packageSources makes each package its own source.
func (p *process) packageSources(context.Context) map[string]string {
	defer p.w.lock()()
	sources := map[string]string{}
	for name := range p.w.archive {
		sources[name] = name
	}
	return sources
}

// versionedSystem is the host.System of a year. Its installations take no time.
type versionedSystem struct{ fakeSystem }

func (s versionedSystem) updates() (all []model.PackageChange) {
	for _, name := range slices.Sorted(maps.Keys(s.w.archive)) {
		if has, latest := s.m.versions[name], len(s.w.archive[name])-1; has < latest {
			all = append(all, model.PackageChange{Name: name, From: strconv.Itoa(has), To: strconv.Itoa(latest), Security: name == securityTool})
		}
	}
	return all
}

// holding returns the changes that apt makes if the versions in list are held.
func holding(changes []model.PackageChange, list []model.PackageVersion) []model.PackageChange {
	held := map[string]bool{}
	for _, one := range changes {
		held[one.Name] = slices.ContainsFunc(list, func(v model.PackageVersion) bool { return v.Package == one.Name && cmp.Or(v.Version, one.To) == one.To })
	}
	held[dependent] = held[dependent] || held[dependency]
	return slices.DeleteFunc(slices.Clone(changes), func(one model.PackageChange) bool { return held[one.Name] })
}

func only(changes []model.PackageChange, names []string) []model.PackageChange {
	return slices.DeleteFunc(slices.Clone(changes), func(one model.PackageChange) bool { return len(names) > 0 && !slices.Contains(names, one.Name) })
}

// selecting returns the changes of some packages, with those that they need.
func selecting(changes []model.PackageChange, names []string) []model.PackageChange {
	if slices.Contains(names, dependent) {
		names = append(slices.Clone(names), dependency)
	}
	return only(changes, names)
}

// reverse returns the undo of those changes that are still in effect.
func (s versionedSystem) reverse(changes []model.PackageChange) (back []model.PackageChange) {
	for _, one := range changes {
		if one.Name != kernel && s.m.versions[one.Name] == number(one.To) && !slices.Contains(system.NamesOf(back), one.Name) {
			back = append(back, model.PackageChange{Name: one.Name, From: one.To, To: one.From})
		}
	}
	return back
}

func (s versionedSystem) Status(context.Context) (model.HostStatus, error) {
	defer s.w.lock()()
	status := model.HostStatus{Enabled: true, NeedsReboot: model.NeedNo, Packages: s.updates(), Installed: map[string]string{},
		Undo: &model.UndoStatus{}}
	free := holding(status.Packages, s.m.withheld)
	for i, one := range status.Packages {
		if !slices.Contains(free, one) {
			status.Packages[i].LeftOut = system.LeftOutWithheld
		}
	}
	for name := range s.w.archive {
		status.Installed[name] = strconv.Itoa(s.m.versions[name])
	}
	return status, nil
}

func (s versionedSystem) Check(context.Context, model.HostRun) ([]model.Finding, error) {
	defer s.w.lock()()
	if s.m.notEnabled {
		return []model.Finding{{Name: hostrun.FindingEnabled, Severity: model.Hard, What: "it is not enabled"}}, nil
	}
	return nil, nil
}

func (s versionedSystem) Condition(context.Context) (condition.Condition, error) {
	defer s.w.lock()()
	parts := condition.Parts{"the address is gone": {Kind: condition.Routing, Vital: true}}
	if !s.m.cutOff {
		parts["the default route is gone"] = condition.Part{Kind: condition.Routing, Vital: true}
	}
	for name, all := range s.w.archive {
		for n, r := range all {
			if r.defect == losesRoute && s.m.versions[name] != n {
				parts[fmt.Sprint("the route ", name, n, " is gone")] = condition.Part{Kind: condition.Routing}
			}
		}
	}
	return condition.Condition{BootID: s.m.id + s.m.boot().ID, Network: condition.Network{Parts: parts}}, nil
}

func (s versionedSystem) Withhold(ctx context.Context, run string, list []model.PackageVersion, _ []model.PackageChange) error {
	return s.onMachine(ctx, func(m *member) error {
		if run == "" {
			m.withheld = list
		} else if l := m.lists[run]; l.begun.IsZero() {
			l.changes = holding(l.changes, list)
		}
		return nil
	})
}

func (s versionedSystem) Freeze(ctx context.Context, run string, _ []string, order model.HostRun) (f host.Frozen, err error) {
	err = s.onMachine(ctx, func(m *member) error {
		l := m.lists[run]
		switch {
		case l != nil:
		case order.Undo:
			l = &frozenList{changes: s.reverse(m.kept[order.UndoOf]), undo: true}
		case m.noRefresh:
			return model.Problemf(model.Refused, "its package lists cannot be refreshed")
		case order.Security:
			l = &frozenList{changes: only(holding(s.updates(), m.withheld), []string{securityTool})}
		default:
			l = &frozenList{changes: selecting(holding(s.updates(), m.withheld), order.Packages)}
		}
		if run != "" {
			m.lists[run] = l
		}
		f = host.Frozen{Run: run, Packages: l.changes, Needs: s.needsOf(l)}
		return nil
	})
	return f, err
}

func (s versionedSystem) FreezeRound(ctx context.Context, run string, _ []string, r host.Round) (f host.Frozen, err error) {
	err = s.onMachine(ctx, func(m *member) error {
		if slices.Contains(r.Only, dependency) {
			r.Only = append(r.Only, dependent)
		}
		changes := slices.DeleteFunc(only(s.reverse(m.lists[run].changed), r.Only), func(one model.PackageChange) bool {
			return slices.Contains(r.Spare, one.Name)
		})
		if len(r.Forward) > 0 {
			s.w.fail("%s goes forward again, although db runs on any good version", m.id)
		}
		l := &frozenList{changes: changes, undo: true}
		m.lists[run+host.UndoSuffix] = l
		f = host.Frozen{Packages: changes, Needs: s.needsOf(l)}
		return nil
	})
	return f, err
}

func (s versionedSystem) KeepAs(ctx context.Context, run string, l host.Lineage) error {
	return s.onMachine(ctx, func(m *member) error {
		m.lists[run].patch = l.Patch
		return nil
	})
}

func usedByDB(name string) bool { return name == "db" || strings.HasPrefix(name, "lib") }

// Links knows that db is its own package, and loads the libraries.
func (s versionedSystem) Links(_ context.Context, run string, packages []string) (host.Links, error) {
	defer s.w.lock()()
	link := host.Link{Runs: s.m.instances[0].healthy()}
	for _, name := range packages {
		if name == "db" {
			link.Own = append(link.Own, name)
		} else if usedByDB(name) {
			link.Loaded = append(link.Loaded, name)
		}
	}
	return host.Links{Daemons: map[string]host.Link{"db": link}, Failed: cmp.Or(s.m.lists[run], &frozenList{}).failed}, nil
}

func (s versionedSystem) Needs(ctx context.Context, run string) (n host.Needs, err error) {
	err = s.onMachine(ctx, func(m *member) error {
		n = s.needsOf(cmp.Or(m.lists[run], &frozenList{}))
		return nil
	})
	return n, err
}

// outstanding returns the changes of a list that are neither installed nor overtaken.
func (s versionedSystem) outstanding(l *frozenList) []model.PackageChange {
	return slices.DeleteFunc(slices.Clone(l.changes), func(one model.PackageChange) bool {
		done := !l.begun.IsZero() && !slices.Contains(l.failed, one.Name)
		return done || !l.undo && s.m.versions[one.Name] >= number(one.To)
	})
}

func (s versionedSystem) needsOf(l *frozenList) host.Needs {
	names := system.NamesOf(s.outstanding(l))
	n := host.Needs{Boot: s.m.boot(), Reboot: model.NeedNo, Services: []string{"db"}, Pending: len(names) > 0, Changed: l.changed,
		WayBack: &host.WayBack{Begun: l.begun}}
	if s.m.needsReboot || slices.Contains(names, kernel) {
		n.Reboot, n.RebootReason = model.NeedYes, "a new kernel"
	}
	if slices.Contains(system.NamesOf(l.changes), kernel) {
		n.WayBack.Stays = []model.Staying{{Packages: []string{kernel}, Why: "a kernel"}}
	}
	if n.Pending && !l.undo && !slices.Contains(names, "db") {
		n.Late = n.Services
	}
	if s.m.instances[0].replaced {
		n.Replaced = map[string]string{"db": "/lib/db"}
	}
	linked := n.Replaced != nil || slices.ContainsFunc(names, usedByDB)
	if linked || l.undo && n.Pending && !s.m.instances[0].healthy() {
		n.Restart = n.Services
	}
	return n
}

func (s versionedSystem) Patch(ctx context.Context, run string) (progress system.Progress, err error) {
	err = s.onMachine(ctx, func(m *member) error {
		s.w.checkHolds(m, "installs")
		l := m.lists[run]
		if l.begun.IsZero() {
			s.install(l)
		}
		progress = system.Progress{Done: true, Failure: strings.Join(l.failed, " ")}
		return nil
	})
	return progress, err
}

func (s versionedSystem) install(l *frozenList) {
	m := s.m
	for _, one := range s.outstanding(l) {
		d := s.w.archive[one.Name][number(one.To)].defect
		s.w.note(m.id, "installs", one.Name, one.To, string(d))
		if m.instances[0].cluster != "0" && !l.undo {
			s.w.checkTried(m, one)
		}
		if d == failsScript {
			l.failed = append(l.failed, one.Name)
			continue
		}
		one.From = strconv.Itoa(m.versions[one.Name])
		m.versions[one.Name] = number(one.To)
		m.needsReboot = m.needsReboot || one.Name == kernel
		l.changed = append(l.changed, one)
		if in := m.instances[0]; usedByDB(one.Name) && !in.stopped {
			in.replaced = true
		}
	}
	l.begun = time.Now()
	if !l.undo {
		m.kept[l.patch] = append(m.kept[l.patch], l.changed...)
	}
	s.w.showDefects(m)
}

// checkTried requires that a production host gets only good versions, and those only after a bake, unless an operator has chosen them.
func (w *world) checkTried(m *member, one model.PackageChange) {
	r := w.archive[one.Name][number(one.To)]
	switch {
	case w.chosen[one.Name+" "+one.To]:
	case r.defect != "":
		w.fail("%s gets %s %s, which %s", m.id, one.Name, one.To, r.defect)
	case !w.baked[one.Name+" "+one.To]:
		w.fail("%s gets %s %s, which has not baked", m.id, one.Name, one.To)
	}
}
