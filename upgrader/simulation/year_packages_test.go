package simulation

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/theseusd/theseus/model"
)

// This file has the packages of one host in a year, and their effects on it.

// packageState is the package manager of one host.
type packageState struct {
	platform  string
	versions  map[string]int  // a missing package has version 0
	absent    map[string]bool // the packages that are not installed
	onHold    map[string]bool
	offers    map[string]int // its copy of the archive's index
	refreshed time.Time
	stamp     int // counts the changes of the fields above

	withheld []model.PackageVersion
	lists    map[string]*frozenList           // by run
	kept     map[string][]model.PackageChange // by the ID of a patch
	lastKept string

	oldInDB    []string // the packages whose old code db runs, as long as instance.replaced is set
	oldInAgent string   // the ID of the boot in which the agent runs an old plugin
	agentDead  bool

	noRefresh  bool
	noStatus   bool
	notEnabled bool
	cutOff     bool
	killedAt   time.Time // when its daemon is killed, unless it is zero
}

func newPackageState(platform string) packageState {
	return packageState{platform: platform, versions: map[string]int{}, absent: map[string]bool{}, onHold: map[string]bool{},
		offers: map[string]int{}, lists: map[string]*frozenList{}, kept: map[string][]model.PackageChange{}}
}

type frozenList struct {
	changes  []model.PackageChange
	withheld []string // the names of those that were taken out since
	changed  []model.PackageChange
	patch    string // see host.Lineage
	undo     bool
	begun    time.Time
	failed   []string
}

// refresh copies the archive's index to a host, and reports whether that has worked.
func (w *world) refresh(m *member) bool {
	if m.noRefresh {
		return false
	}
	m.refreshed = time.Now()
	for name := range w.archive {
		if n := w.offered(name); n != m.offers[name] && !m.absent[name] {
			m.offers[name] = n
			w.judge.noteSight(w.archive[name][n])
			m.stamp++
		}
	}
	return true
}

func (m *member) updates() (all []model.PackageChange) {
	for _, name := range slices.Sorted(maps.Keys(m.offers)) {
		if has, offer := m.versions[name], m.offers[name]; has < offer {
			all = append(all, model.PackageChange{Name: name, From: strconv.Itoa(has), To: strconv.Itoa(offer),
				Security: name == securityTool})
		}
	}
	return all
}

// setVersion replaces the files of one binary.
func (w *world) setVersion(m *member, name string, n int) {
	w.judge.noteChange(m, name, n)
	m.versions[name] = n
	m.stamp++
	switch in := m.instances[0]; {
	case name == kernel:
		m.needsReboot = true
	case name == agentPlugin:
		m.oldInAgent = m.boot().ID
	case usedByDB(name) && !in.stopped:
		m.oldInDB = append(m.oldCodeOfDB(), name)
		in.replaced = true
	}
}

func (m *member) oldCodeOfDB() []string {
	if !m.instances[0].replaced {
		return nil
	}
	return slices.Clone(m.oldInDB)
}

// hasDefect reports whether a host has a version with a defect in effect.
func (w *world) hasDefect(m *member, d defect) bool {
	for name, n := range m.versions {
		if r := w.archive[name][n]; r.defectOn(m) == d && (!d.late() || r.shows) {
			return true
		}
	}
	return false
}

// showDefects makes a host as healthy as its versions allow.
func (w *world) showDefects(m *member) {
	m.cutOff = w.hasDefect(m, cutsLink)
	m.agentDead = w.hasDefect(m, killsAgent)
	m.broken = w.hasDefect(m, breaksDB) || w.hasDefect(m, regresses)
	if m.broken {
		m.instances[0].flaw = unhealthy
	}
}

// stepYear kills a daemon if that is due, and ends the leadership of one that is cut off.
func (w *world) stepYear(m *member) {
	if w.judge == nil {
		return
	}
	w.judge.noteTick(m)
	if !m.killedAt.IsZero() && time.Now().After(m.killedAt) {
		m.killedAt = time.Time{}
		w.note(m.id, "is killed")
		w.stop(m, time.Second)
	}
	if m.cutOff && w.leader == m {
		w.leader = nil
	}
}

func (p *process) packageSources(context.Context) map[string]string {
	defer p.w.lock()()
	sources := map[string]string{}
	for name := range p.w.archive {
		if !p.m.absent[name] {
			sources[name] = sourceOf(name)
		}
	}
	return sources
}

// packageStamp is "" outside an estate.
func (p *process) packageStamp() string {
	defer p.w.lock()()
	if p.w.budget == 0 {
		return ""
	}
	if p.w.archive == nil {
		return fmt.Sprint(p.m.installed)
	}
	return strconv.Itoa(p.m.stamp)
}
