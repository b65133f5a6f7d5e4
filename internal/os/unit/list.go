package unit

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"golang.org/x/sys/unix"
)

// Summary is the state of a unit, for a comparison with a later one.
type Summary struct {
	Duty        Duty     `json:"duty"`
	Well        bool     `json:"well,omitempty"` // it runs, and has not just died
	Active      bool     `json:"active,omitempty"`
	Stopped     bool     `json:"stopped,omitempty"`
	Exited      bool     `json:"exited,omitempty"`   // it is active without a process
	Settling    bool     `json:"settling,omitempty"` // it has died, and has not run for SettleTime since
	Restarts    int      `json:"restarts,omitempty"` // see State; a planned end of one of its last two runs resets it
	Failed      bool     `json:"failed,omitempty"`
	Description string   `json:"description,omitempty"` // of its state, unless it is well
	Aliases     []string `json:"aliases,omitempty"`
	Triggers    []string `json:"triggers,omitempty"` // the services that it starts
	File        string   `json:"file,omitempty"`
	Command     string   `json:"command,omitempty"` // a digest of its command line, which may hold a secret

	AtBoot   bool   `json:"at-boot,omitempty"`  // the next boot would start it
	NoStart  string `json:"no-start,omitempty"` // why its next start would fail
	Outdated bool   `json:"outdated,omitempty"` // see State; NoStart may then be wrong

	ByHand  bool      `json:"by-hand,omitempty"` // it could be enabled, and neither a unit nor the bus starts it
	Updated time.Time `json:"updated,omitzero"`  // the last change of its file or its program

	Idle     bool   `json:"idle,omitempty"`      // it is stopped, and its socket listens
	HasPort  bool   `json:"has-port,omitempty"`  // only if Idle: that socket is on the network
	PausedBy string `json:"paused-by,omitempty"` // a running job that conflicts with it
	Finished bool   `json:"finished,omitempty"`  // its process has exited with 0, and nobody had asked it to stop
	OnBus    bool   `json:"on-bus,omitempty"`    // it has a name on D-Bus
	MainPID  int    `json:"main-pid,omitempty"`  // if Finished, that of the process which has exited
}

// SettleTime is how long a unit must run after an automatic restart to count as well.
const SettleTime = time.Minute

// recycleTime replaces SettleTime for a worker that exits on purpose, to be restarted.
const recycleTime = 3 * time.Second

func (g *graph) summary(ctx context.Context, p properties) Summary {
	s := Summary{Duty: g.duty(p), Active: p.active(), Failed: p.in("failed"), Restarts: p.restarts()}
	s.Stopped = p.in("inactive") && !p.hasJob()
	s.MainPID = int(get[uint32](p, "MainPID"))
	s.OnBus = p.text("BusName") != ""
	s.Aliases = slices.DeleteFunc(p.units("Names"), func(name string) bool { return name == p.name() })
	s.Triggers = p.units("Triggers")
	s.File = p.text("FragmentPath")
	if args := p.args(); len(args) > 0 {
		s.Command = fmt.Sprintf("%.4x", sha256.Sum256([]byte(strings.Join(args, " "))))
	}
	s.AtBoot = g.startsAtBoot(p)
	s.NoStart = p.whyNoStart()
	s.Outdated = p.flag("NeedDaemonReload")
	s.ByHand = s.Duty == Optional && p.text("UnitFileState") == "disabled" && !s.OnBus && !p.hasStarter()
	if !p.flag("Transient") && p.text("UnitFileState") != "generated" {
		s.Updated = lastChange(p.text("FragmentPath"), p.program())
	}
	s.judge(ctx, p)
	return s
}

func (p properties) whyNoStart() string {
	state := p.text("LoadState")
	if state == "bad-setting" || state == "error" {
		return noStart(p, "systemd cannot load its unit file").What
	}
	if state != "loaded" && p.in("inactive") {
		return noStart(p, "its unit file is "+strings.ReplaceAll(state, "-", " ")).What
	}
	if found := unusableFiles(p); len(found) > 0 {
		return found[0].What
	}
	return ""
}

// judge decides whether the unit is well.
func (s *Summary) judge(ctx context.Context, p properties) {
	settled := SettleTime
	if s.Restarts > 0 && endedAsPlanned(ctx, p, 1) {
		s.Restarts = 0
		settled = recycleTime
	}
	if s.Restarts > 1 && endedAsPlanned(ctx, p, 2) {
		s.Restarts = 1
	}
	pause := time.Duration(get[uint64](p, "RestartUSec")) * time.Microsecond
	switch {
	case p.restarting() && p.text("Result") == "success" && pause >= SettleTime: // Restart= serves as a timer
		s.Duty = Job
		s.Well = true
	case !p.active():
		s.Description = p.describe()
		s.Settling = p.restarting()
	case p.text("SubState") == "exited": // an init script stays active after its daemon has died
		s.Description = p.name() + " has no process"
		s.Stopped = true
		s.Exited = true
	case p.restarts() > 0 && time.Since(p.activeSince()) < settled:
		s.Description = p.name() + " has died within the last minute"
		s.Settling = true
	default:
		s.Well = true
	}
}

func lastChange(files ...string) time.Time {
	var last int64
	for _, file := range files {
		var stat unix.Stat_t
		if unix.Stat(file, &stat) == nil {
			last = max(last, stat.Ctim.Nano())
		}
	}
	return time.Unix(0, last)
}

// list returns the properties of the units that match a pattern, except for inactive ones.
func (b *bus) list(ctx context.Context, patterns ...string) (all []properties, err error) {
	var units []systemd.UnitStatus
	err = b.call(ctx, func(c *systemd.Conn) (err error) {
		states := []string{"active", "reloading", "refreshing", "activating", "deactivating", "failed"}
		units, err = c.ListUnitsByPatternsContext(ctx, states, patterns)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the units: %w", err)
	}
	var names []string
	for _, one := range units {
		names = append(names, one.Name)
	}
	return b.propertiesOfAll(ctx, names)
}

// Summaries returns the services, sockets, timers and path units that are active, changing or failed, by name.
// It adds the services that wait for a client of their socket, that a job keeps stopped, or that have finished.
func Summaries(ctx context.Context) (map[string]Summary, error) {
	ctx, b, end := Unit{Timeout: time.Minute}.session(ctx)
	defer end()
	units, err := b.list(ctx, "*.service", "*.socket", "*.timer", "*.path")
	if err != nil {
		return nil, err
	}
	g := b.graph(ctx, units...)
	all := map[string]Summary{}
	for _, p := range units {
		all[p.name()] = g.summary(ctx, p)
	}
	for _, p := range units {
		switch {
		case p.is("socket") && p.active() && !p.flag("Accept"):
			for name, s := range g.inactive(ctx, p.units("Triggers")) {
				s.Idle = s.Stopped
				s.HasPort = all[name].HasPort || p.hasPort()
				all[name] = s
			}
		case !p.stopped() && g.ends(p):
			for name, s := range g.inactive(ctx, p.units("Conflicts", "ConflictedBy")) {
				s.PausedBy = p.name()
				all[name] = s
			}
		}
	}
	for name, s := range g.inactive(ctx, g.finished(ctx)) {
		s.Finished = true
		s.MainPID = int(get[uint32](g.unit(name), "ExecMainPID"))
		all[name] = s
	}
	return all, g.err
}

// finished returns the enabled daemons that have exited with 0 by themselves.
func (g *graph) finished(ctx context.Context) []string {
	return slices.DeleteFunc(g.unit("multi-user.target").units("Wants"), func(name string) bool {
		p := g.unit(name)
		succeeded := p.in("inactive") && get[int32](p, "ExecMainCode") == exited && get[int32](p, "ExecMainStatus") == 0
		return !succeeded || g.duty(p) != Always || !endedUnasked(ctx, name)
	})
}

// inactive returns the summaries of the inactive services among the named units.
func (g *graph) inactive(ctx context.Context, names []string) map[string]Summary {
	all := map[string]Summary{}
	for _, name := range names {
		if strings.HasSuffix(name, ".service") && g.unit(name).in("inactive") {
			all[name] = g.summary(ctx, g.unit(name))
		}
	}
	return all
}
