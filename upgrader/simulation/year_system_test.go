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

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// versionedSystem is the host.System of a year. Its installations take no time.
type versionedSystem struct{ fakeSystem }

var errNotEnabled = model.Problemf(model.Refused, "it is not enabled")

const refreshFailure = "its package lists cannot be refreshed"

// without returns the changes that apt makes if it must leave out some packages, and those on hold.
func (s versionedSystem) without(changes []model.PackageChange, names []string) []model.PackageChange {
	out := map[string]bool{} // by source
	for _, one := range changes {
		if s.m.onHold[one.Name] || slices.Contains(names, one.Name) {
			out[sourceOf(one.Name)] = true
		}
	}
	out[dependent] = out[dependent] || out[dependency]
	return lists.Without(changes, func(one model.PackageChange) bool { return out[sourceOf(one.Name)] })
}

// free returns the updates that are neither withheld nor on hold.
func (s versionedSystem) free() []model.PackageChange {
	all := s.m.updates()
	return s.without(all, patch.WithheldNames(all, s.m.withheld, sourceNames))
}

func only(changes []model.PackageChange, names []string) []model.PackageChange {
	return lists.Without(changes, func(one model.PackageChange) bool {
		return len(names) > 0 && !slices.Contains(names, one.Name)
	})
}

// selecting returns the changes of some packages or sources, with those that they need.
func selecting(changes []model.PackageChange, names []string) []model.PackageChange {
	wanted := slices.Clone(names)
	for _, one := range changes {
		if slices.ContainsFunc(names, func(name string) bool { return sourceOf(name) == sourceOf(one.Name) }) {
			wanted = append(wanted, one.Name)
		}
	}
	if slices.Contains(names, dependent) {
		wanted = append(wanted, dependency)
	}
	return only(changes, wanted)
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

func (s versionedSystem) Enabled() bool {
	defer s.w.lock()()
	return !s.m.notEnabled
}

func (s versionedSystem) Refresh(context.Context) (learnt bool, err error) {
	defer s.w.lock()()
	before := s.m.stamp
	s.w.refresh(s.m) // Status reports a failure
	return s.m.stamp != before, nil
}

func (s versionedSystem) Status(context.Context) (model.HostStatus, error) {
	defer s.w.lock()()
	m := s.m
	if m.noStatus {
		return model.HostStatus{}, model.Problemf(model.Unavailable, "its packages cannot be listed")
	}
	status := model.HostStatus{Enabled: !m.notEnabled, Platform: m.platform, NeedsReboot: model.NeedNo, Packages: m.updates(),
		Installed: map[string]string{}, Undo: &model.UndoStatus{}, Refreshed: model.Stamp(m.refreshed), BootID: m.boot().ID}
	if m.noRefresh {
		status.RefreshError = refreshFailure
	}
	free, unheld := s.free(), s.without(status.Packages, nil)
	for i, one := range status.Packages {
		switch {
		case !slices.Contains(unheld, one):
			status.Packages[i].LeftOut = system.LeftOutHeld
		case !slices.Contains(free, one):
			status.Packages[i].LeftOut = system.LeftOutWithheld
		}
	}
	status.Updates = len(free)
	for name := range s.w.archive {
		if !m.absent[name] {
			status.Installed[name] = strconv.Itoa(m.versions[name])
		}
	}
	s.addOldCode(&status)
	return status, nil
}

func (s versionedSystem) addOldCode(status *model.HostStatus) {
	status.OldCode = s.m.oldCodeOfDB()
	if len(status.OldCode) > 0 {
		status.NeedsRestart = []string{"db"}
		status.Replaced = map[string]string{"db": status.OldCode[0]}
	}
	if s.m.oldInAgent == s.m.boot().ID {
		status.Stale = map[string]string{agentUnit: agentPlugin}
		status.OldCode = append(status.OldCode, agentPlugin)
	}
	if s.m.needsReboot {
		status.NeedsReboot = model.NeedYes
		status.OldCode = append(status.OldCode, kernel)
	}
}

func (s versionedSystem) Review(ctx context.Context, run string) (r host.Review, err error) {
	err = s.onList(ctx, run, func(l *frozenList) {
		if !s.w.refresh(s.m) {
			r.Unknown = refreshFailure
		}
		for _, one := range l.changes {
			if !l.undo && s.m.offers[one.Name] < number(one.To) {
				r.Withdrawn = append(r.Withdrawn, one.Name)
				s.w.judge.noteWithdrawal(s.m, s.w.archive[one.Name][number(one.To)])
			}
		}
	})
	return r, err
}

// onList calls do with the frozen list of a run, under the world's lock.
func (s versionedSystem) onList(ctx context.Context, run string, do func(*frozenList)) error {
	return s.onMachine(ctx, func(m *member) error {
		if m.lists[run] == nil {
			return model.Problemf(model.Refused, "it has no frozen list for that run")
		}
		do(m.lists[run])
		return nil
	})
}

func (s versionedSystem) Check(context.Context, model.HostRun) ([]model.Finding, error) {
	defer s.w.lock()()
	if s.m.notEnabled {
		return []model.Finding{{Name: patch.FindingEnabled, Severity: model.Hard, What: "it is not enabled"}}, nil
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
			if r.defectOn(s.m) == losesRoute && s.m.versions[name] != n {
				parts[fmt.Sprint("the route ", name, n, " is gone")] = condition.Part{Kind: condition.Routing}
			}
		}
	}
	c := condition.Condition{BootID: s.m.id + s.m.boot().ID, Network: condition.Network{Parts: parts},
		Units: map[string]unit.Summary{agentUnit: {Duty: unit.Always, Well: true, Active: true, AtBoot: true}}}
	if s.m.agentDead {
		c.Units[agentUnit] = unit.Summary{Duty: unit.Always, Failed: true, AtBoot: true, Description: agentUnit + " has failed"}
		c.Stops = map[string]unit.Cause{agentUnit: unit.Unasked}
	}
	return c, nil
}

func (s versionedSystem) Withhold(ctx context.Context, run string, list []model.PackageVersion, _ []model.PackageChange) error {
	return s.onMachine(ctx, func(m *member) error {
		if run == "" {
			m.withheld = list
		} else if l := m.lists[run]; l != nil && l.begun.IsZero() && !l.undo {
			l.withheld = append(l.withheld, patch.WithheldNames(l.changes, list, sourceNames)...)
		}
		return nil
	})
}

func (s versionedSystem) Freeze(ctx context.Context, run string, keep []string, order model.HostRun) (f host.Frozen, err error) {
	err = s.onMachine(ctx, func(m *member) error {
		l := m.lists[run]
		switch {
		case m.notEnabled:
			return errNotEnabled
		case l != nil:
		case order.Undo:
			l = &frozenList{changes: s.reverse(m.kept[cmp.Or(order.UndoOf, m.lastKept)]), undo: true}
		case !s.w.refresh(m):
			return model.Problemf(model.Refused, refreshFailure)
		case order.Security:
			l = &frozenList{changes: only(s.free(), []string{securityTool})}
		default:
			l = &frozenList{changes: selecting(s.free(), order.Packages)}
		}
		if run != "" {
			maps.DeleteFunc(m.lists, func(id string, _ *frozenList) bool { return !slices.Contains(keep, id) })
			m.lists[run] = l
		}
		f = host.Frozen{Run: run, Packages: l.changes, Sources: maps.Clone(sourceNames), Needs: s.needsOf(l)}
		return nil
	})
	return f, err
}

func (s versionedSystem) FreezeRound(ctx context.Context, run string, _ []string, r host.Round) (f host.Frozen, err error) {
	err = s.onMachine(ctx, func(m *member) error {
		if slices.Contains(r.Only, dependency) {
			r.Only = append(r.Only, dependent)
		}
		for _, name := range r.Only {
			r.Only = append(r.Only, withSiblings(name)...)
		}
		changes := slices.DeleteFunc(only(s.reverse(m.lists[run].changed), r.Only), func(one model.PackageChange) bool {
			return slices.Contains(r.Spare, one.Name)
		})
		if len(r.Forward) > 0 {
			undo := cmp.Or(m.lists[run+host.UndoSuffix], m.lists[run])
			changes = only(s.reverse(undo.changed), r.Forward)
			s.w.judge.wentForward++
			isBad := func(name string) bool { return s.w.archive[name][m.versions[name]].defectOn(m) != "" }
			if !slices.ContainsFunc(r.Forward, isBad) {
				s.w.fail("%s goes forward again, although its old versions are good", m.id)
			}
		}
		l := &frozenList{changes: changes, undo: true}
		m.lists[run+host.UndoSuffix] = l
		f = host.Frozen{Packages: changes, Needs: s.needsOf(l)}
		return nil
	})
	return f, err
}

func (s versionedSystem) KeepAs(ctx context.Context, run string, lineage host.Lineage) error {
	return s.onList(ctx, run, func(l *frozenList) { l.patch = lineage.Patch })
}

func (s versionedSystem) Links(_ context.Context, run string, packages []string) (host.Links, error) {
	defer s.w.lock()()
	db, agent := host.Link{Runs: s.m.instances[0].healthy()}, host.Link{Runs: !s.m.agentDead}
	for _, name := range packages {
		switch {
		case name == "db":
			db.Own = append(db.Own, name)
		case usedByDB(name):
			db.Loaded = append(db.Loaded, name)
		case name == agentPackage:
			agent.Own = append(agent.Own, name)
		case name == agentPlugin:
			agent.Loaded = append(agent.Loaded, name)
		}
	}
	return host.Links{Daemons: map[string]host.Link{"db": db, agentUnit: agent}, Failed: cmp.Or(s.m.lists[run], &frozenList{}).failed}, nil
}

func (s versionedSystem) Needs(ctx context.Context, run string) (n host.Needs, err error) {
	if run != "" {
		err = s.onList(ctx, run, func(l *frozenList) { n = s.needsOf(l) })
		return n, err
	}
	err = s.onMachine(ctx, func(*member) error {
		n = s.needsOf(&frozenList{})
		return nil
	})
	return n, err
}

// outstanding returns the changes of a list that are neither installed, overtaken nor blocked.
func (s versionedSystem) outstanding(l *frozenList) []model.PackageChange {
	return slices.DeleteFunc(s.unblocked(l), func(one model.PackageChange) bool {
		return !l.begun.IsZero() && !slices.Contains(l.failed, one.Name)
	})
}

func (s versionedSystem) overtaken(one model.PackageChange) bool {
	return s.m.versions[one.Name] >= number(one.To)
}

func (s versionedSystem) unblocked(l *frozenList) []model.PackageChange {
	if l.undo {
		return slices.Clone(l.changes)
	}
	return s.without(lists.Without(l.changes, s.overtaken), l.withheld)
}

func (s versionedSystem) addBlocked(n *host.Needs, l *frozenList) {
	unblocked := s.unblocked(l)
	for _, one := range l.changes {
		if slices.Contains(unblocked, one) || slices.Contains(system.NamesOf(l.changed), one.Name) || s.overtaken(one) {
			continue
		}
		n.Blocked = append(n.Blocked, one.Name)
		if slices.Contains(l.withheld, one.Name) {
			n.Withheld = append(n.Withheld, one.Name)
		}
	}
}

func (s versionedSystem) needsOf(l *frozenList) host.Needs {
	names := system.NamesOf(s.outstanding(l))
	n := host.Needs{Boot: s.m.boot(), Reboot: model.NeedNo, Services: []string{"db"}, Pending: len(names) > 0, Changed: l.changed,
		WayBack: &host.WayBack{Begun: l.begun}}
	s.addBlocked(&n, l)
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
	err = s.onList(ctx, run, func(l *frozenList) {
		s.w.checkHolds(s.m, "installs")
		if l.begun.IsZero() {
			s.install(l)
		}
		progress = system.Progress{Done: true, Failure: strings.Join(l.failed, " ")}
	})
	return progress, err
}

func (s versionedSystem) install(l *frozenList) {
	m := s.m
	if !l.undo {
		s.w.judge.checkInstall(m, s.outstanding(l))
	}
	for _, one := range s.outstanding(l) {
		d := s.w.archive[one.Name][number(one.To)].defectOn(m)
		s.w.note(m.id, "installs", one.Name, one.To, string(d))
		if d == failsScript {
			l.failed = append(l.failed, one.Name)
			continue
		}
		one.From = strconv.Itoa(m.versions[one.Name])
		s.w.setVersion(m, one.Name, number(one.To))
		l.changed = append(l.changed, one)
	}
	l.begun = time.Now()
	if !l.undo {
		m.lastKept = l.patch
		m.kept[l.patch] = append(m.kept[l.patch], l.changed...)
	}
	s.w.showDefects(m)
}
