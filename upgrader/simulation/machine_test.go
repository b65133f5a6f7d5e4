package simulation

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

const (
	installTime  = 4 * time.Second
	shutdownTime = 500 * time.Millisecond
	rebootTime   = 6 * time.Second
	lostTime     = 90 * time.Second // the reboot of a host that does not return in time
	offTime      = 1000 * time.Hour // until a person switches the host on
)

// The packages that a host can update. The service web needs db, where a host has both.
const (
	harmless  = "tzdata"
	webLib    = "libweb"
	dbLib     = "libdb"
	kernel    = "kernel" // the need for a reboot is known before the installation
	messaging = "dbus"   // its script asks for a reboot
	eager     = "db"     // its script starts db before the files are replaced
)

// machine is a member's operating system.
type machine struct {
	bootID    int
	held      time.Time      // when it last had a claimed turn or a maintenance
	failsAt   time.Time      // of a power cut, unless it is zero
	rebooting bool           // it is off for the reboot of its turn
	shutsDown time.Time      // zero unless a reboot was requested
	reboots   map[string]int // by the ID of the run

	pending     []string          // packages with an update
	installed   map[string]string // the versions; only in an estate
	offered     map[string]string // likewise
	superseded  bool              // the archive has a still later version of the first one
	needsReboot bool
	broken      bool                       // a patch has broken its services
	patch       simulationPatch            // the last that was frozen or installed
	frozen      map[string]simulationPatch // the others, by run
	back        wayBack
	note        []byte

	locked, inhibited time.Time // until when
}

func (m *machine) boot() model.Boot { return model.Boot{ID: fmt.Sprint("boot", m.bootID)} }

// simulationPatch is the list of packages that a run has chosen to install.
type simulationPatch struct {
	run      string
	packages []string
	from, to map[string]string // machine.installed and machine.offered when it was frozen
	ends     time.Time         // zero unless the package manager is running
	done     bool
	failed   bool
	undo     bool
}

// patchOf returns a run's patch, without the packages that another run has installed meanwhile.
func (m *machine) patchOf(run string) simulationPatch {
	if m.patch.run == run {
		return m.patch
	}
	p := m.frozen[run]
	if p.undo {
		return p
	}
	p.packages = lists.Without(p.packages, func(name string) bool { return !p.done && !slices.Contains(m.pending, name) })
	return p
}

// use makes p the current patch.
func (m *machine) use(p simulationPatch) {
	m.frozen[m.patch.run] = m.patch
	m.patch = p
}

func (p simulationPatch) toInstall() []string {
	if p.done {
		return nil
	}
	return p.packages
}

// affects reports whether any of the given packages replaces a file of an instance.
func affects(packages []string, in *instance) bool {
	if in.service == 0 {
		return slices.Contains(packages, dbLib) || slices.Contains(packages, eager)
	}
	return slices.Contains(packages, webLib)
}

// mustRestart reports whether an instance, or an instance that it depends on, runs a file that is or will be
// replaced.
func mustRestart(packages []string, in *instance) bool {
	return slices.ContainsFunc(in.host.instances[:in.service+1], func(o *instance) bool { return o.replaced || affects(packages, o) })
}

func (m *machine) newPatch(run string) simulationPatch {
	return simulationPatch{run: run, packages: slices.Clone(m.pending), from: maps.Clone(m.installed), to: maps.Clone(m.offered)}
}

func (p simulationPatch) changes() (all []model.PackageChange) {
	for _, name := range p.packages {
		all = append(all, model.PackageChange{Name: name, From: cmp.Or(p.from[name], "1"), To: cmp.Or(p.to[name], "2")})
	}
	return all
}

// stepMachine ends an installation, or turns the host off, if that is due.
func (w *world) stepMachine(m *member) {
	if m.rebooting = m.rebooting && m.process == nil; w.holds(m) {
		m.held = time.Now()
	}
	if !m.failsAt.IsZero() && time.Now().After(m.failsAt) {
		m.failsAt = time.Time{}
		w.note("fault power-cut", m.id)
		w.powerOff(m, 20*time.Second)
	}
	if ends := m.patch.ends; !ends.IsZero() && time.Now().After(ends) {
		w.finishInstall(m)
	}
	if at := m.shutsDown; !at.IsZero() && time.Now().After(at) {
		away := rebootTime
		if w.hasFlaw(m, staysAway) {
			away = lostTime
		}
		if w.hasDefect(m, losesHost) {
			away = offTime
		}
		w.powerOff(m, away)
		m.rebooting = true
	}
}

func (w *world) hasFlaw(m *member, f flaw) bool {
	return w.current.flaw == f && w.current.victim == m.index
}

func (w *world) finishInstall(m *member) {
	p := &m.patch
	if p.undo {
		w.finishUndo(m)
		return
	}
	if p.ends, p.failed = (time.Time{}), w.hasFlaw(m, failsInstall); p.failed {
		w.note(m.id, "fails to install")
		return
	}
	w.note(m.id, "has installed")
	p.done, m.broken = true, w.hasFlaw(m, unhealthy) || w.hasFlaw(m, incurable)
	m.pending = slices.DeleteFunc(m.pending, func(name string) bool { return slices.Contains(p.packages, name) })
	for _, name := range p.packages {
		if version := p.to[name]; number(version) > number(m.installed[name]) {
			m.installed[name] = version
		}
	}
	m.needsReboot = m.needsReboot || slices.Contains(p.packages, kernel) || slices.Contains(p.packages, messaging)
	for _, in := range m.instances {
		in.replaced = in.replaced || !in.stopped && affects(p.packages, in)
	}
}

// powerOff turns a host off for at least d. When the host boots again, every service starts and none is
// drained.
func (w *world) powerOff(m *member, d time.Duration) {
	w.stop(m, d)
	m.bootID++
	m.shutsDown, m.patch.ends = time.Time{}, time.Time{}
	m.needsReboot = m.needsReboot && w.hasFlaw(m, bootsOldKernel)
	for _, in := range m.instances {
		in.stopped, in.replaced, in.drained = false, false, false
		w.start(in, time.Until(m.returns)+time.Second)
	}
}
