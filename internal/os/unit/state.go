package unit

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
)

// Unit is a service unit of the system instance of systemd.
type Unit struct {
	Name    string
	Timeout time.Duration // of each method
}

// session returns a connection and a context for one method.
func (u Unit) session(ctx context.Context) (_ context.Context, b *bus, end func()) {
	ctx, cancel := context.WithTimeout(ctx, u.Timeout)
	b = &bus{}
	return ctx, b, func() { b.release(); cancel() }
}

// State is a unit's state as systemd reports it.
type State struct {
	Name        string // the real name, if an alias was given
	Description string // a description of the state that includes the unit's name
	Active      bool
	// Changing is set while the unit may still be started, or is being stopped, by a systemd job or by the
	// host's boot or shutdown.
	Changing bool
	// Down is set if the unit does not run, and systemd is not going to start it.
	Down    bool
	Enabled bool
	// Killed says how the unit was killed at its last stop, and is "" after a clean stop. A killed service
	// may not have saved its data.
	Killed string

	Invocation string // changes with each start
	Restarts   int    // automatic restarts (Restart=) since the last explicit start

	Program   string   // the program of the first ExecStart=
	Args      []string // the arguments of that ExecStart=, as written in the unit
	Processes []int    // the main one first

	File           string   // the unit file
	AtBoot         bool     // the next boot would start it, or its socket or timer
	HasStarter     bool     // another unit pulls it in or triggers it
	After          []string // the units that start before it
	StopsWith      []string // the units that systemd stops as a direct result of stopping this one
	StoppedBy      []string // the inverse, without slices and devices
	IndirectStop   string   // a setting by which the start of another unit stops it
	Names          []string // with its aliases
	DropIns        []string
	Outdated       bool // systemd has noticed that its files have changed since it read them
	Duty           Duty
	ActiveSince    time.Time
	RefusesRestart bool
	HostStops      bool // the host is shutting down
}

// State asks systemd about the unit.
func (u Unit) State(ctx context.Context) (State, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	p, err := b.properties(ctx, u.Name)
	if err != nil {
		return State{}, err
	}
	system, err := b.systemState(ctx)
	if err != nil {
		return State{}, err
	}
	g := b.graph(ctx, p)
	s := g.state(p, system)
	return s, g.err
}

func (b *bus) systemState(ctx context.Context) (system string, err error) {
	err = b.call(ctx, func(c *systemd.Conn) error {
		state, err := c.SystemStateContext(ctx)
		if err == nil {
			system, _ = state.Value.Value().(string)
		}
		return err
	})
	return system, err
}

// state takes the state of systemd itself, such as "starting".
func (g *graph) state(p properties, system string) State {
	s := State{Name: p.name(), Description: p.describe(), Active: p.active(), Enabled: strings.HasPrefix(p.text("UnitFileState"), "enabled"),
		Invocation: p.invocation(), Restarts: p.restarts(),
		Program: p.program(), Args: p.args(), Processes: p.processes()}
	s.File, s.After, s.StopsWith, s.HostStops = p.text("FragmentPath"), p.units("After"), p.units(stopsWith...), system == "stopping"
	s.AtBoot = g.availableAtBoot(p)
	s.HasStarter = p.hasStarter()
	s.Names = p.units("Names")
	s.DropIns = get[[]string](p, "DropInPaths")
	s.Outdated = p.flag("NeedDaemonReload")
	s.ActiveSince = p.activeSince()
	s.Duty = g.duty(p)
	s.StoppedBy = slices.DeleteFunc(p.units(stoppedBy...), neverStops)
	s.IndirectStop = p.indirectStop()
	s.RefusesRestart = p.refusesStop() || p.flag("RefuseManualStart")
	s.Changing = p.hasJob() && !p.restarting() || system == "stopping" || !s.Active && (system == "initializing" || system == "starting")
	s.Killed = map[string]string{"timeout": "systemd killed it at its TimeoutStopSec=", "core-dump": "it dumped core", "oom-kill": "it ran out of memory"}[p.text("Result")]
	s.Down = p.stopped() && !s.Changing && !p.restarting()
	return s
}

func (p properties) program() string {
	if commands := p.rows("ExecStart"); len(commands) > 0 {
		return field[string](commands[0], 0)
	}
	return ""
}

func (p properties) args() []string {
	if commands := p.rows("ExecStart"); len(commands) > 0 {
		return field[[]string](commands[0], 1)
	}
	return nil
}

// processes returns the unit's main process and all others in its control group.
func (p properties) processes() (pids []int) {
	listed := fmt.Sprint(get[uint32](p, "MainPID"))
	if group := p.text("ControlGroup"); group != "" {
		for _, mount := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/systemd"} { // cgroup v2, v1
			filepath.WalkDir(mount+group, func(file string, d fs.DirEntry, err error) error {
				if err == nil && d.Name() == "cgroup.procs" {
					raw, _ := os.ReadFile(file) // the group may be gone by now
					listed += " " + string(raw)
				}
				return nil
			})
		}
	}
	for word := range strings.FieldsSeq(listed) {
		if pid, _ := strconv.Atoi(word); pid > 0 && !slices.Contains(pids, pid) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// Processes returns the unit's main process and all others in its control group.
func (u Unit) Processes(ctx context.Context) ([]int, error) {
	s, err := u.State(ctx)
	return s.Processes, err
}

// User returns the user that the unit runs as. It fails for a unit that systemd does not know.
func (u Unit) User(ctx context.Context) (string, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	service, err := b.single(ctx, u.Name, ofService, "User", "MainPID")
	if err != nil {
		return "", err
	}
	if get[uint32](service, "MainPID") != 0 && service.text("User") != "" {
		return service.text("User"), nil
	}
	switch p, err := b.single(ctx, u.Name, ofUnit, "LoadState"); {
	case err != nil:
		return "", err
	case p.text("LoadState") != "loaded":
		return "", fmt.Errorf("the unit %s is %s on this host: install the service first, or correct the manifest's unit field",
			u.Name, p.text("LoadState"))
	}
	return cmp.Or(service.text("User"), "root"), nil
}

// Trouble summarizes the failures and restarts of the companions that were running steadily before a stop.
type Trouble struct {
	Name     string // a companion that has failed, or else the one with the most restarts
	Failed   string // that companion's state, if it has failed
	Restarts int    // automatic restarts (Restart=) of all companions
}

// Trouble queries systemd for the state of the companions. If thisBoot is true, all of them were started during
// this boot. A companion that has merely exited then counts as failed too, unless another unit starts it on
// demand.
func (u Unit) Trouble(ctx context.Context, companions []Companion, thisBoot bool) (t Trouble, err error) {
	ctx, b, end := u.session(ctx)
	defer end()
	most := 0
	for _, c := range companions {
		if c.Unsteady {
			continue
		}
		p, err := b.properties(ctx, c.Name)
		if err != nil {
			return t, err
		}
		t.Restarts += p.restarts()
		switch {
		case t.Failed != "":
		case p.in("failed") || p.restarting() || thisBoot && p.stopped() && !p.hasJob() && len(p.units("TriggeredBy")) == 0:
			t.Name, t.Failed = c.Name, p.describe()
		case p.restarts() > most:
			t.Name, most = c.Name, p.restarts()
		}
	}
	return t, nil
}

// Starting returns an active service whose ExecStart= names a file for which fits is true, or "".
func Starting(ctx context.Context, fits func(file string) bool) (name string, err error) {
	ctx, b, end := Unit{Timeout: time.Minute}.session(ctx)
	defer end()
	err = b.call(ctx, func(c *systemd.Conn) error {
		all, err := c.ListUnitsByPatternsContext(ctx, []string{"running"}, []string{"*.service"})
		for _, u := range all {
			commands, err := c.GetServicePropertyContext(ctx, u.Name, "ExecStart")
			if err != nil {
				return err
			}
			for _, command := range (properties{"": commands.Value.Value()}).rows("") {
				if slices.ContainsFunc(field[[]string](command, 1), fits) {
					name = u.Name
				}
			}
		}
		return err
	})
	return name, err
}

// Of returns the service that a process belongs to, or "".
func Of(pid int) (name string) {
	raw, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cgroup") // the process may have ended
	for part := range strings.FieldsFuncSeq(string(raw), func(r rune) bool { return r == '/' || r == '\n' }) {
		if strings.HasSuffix(part, ".service") && !strings.HasPrefix(part, "user@") {
			return part
		}
	}
	return ""
}

// OfSystem is Of, but returns "" for a process below a user's own manager, whose units have other names.
func OfSystem(pid int) string {
	raw, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cgroup") // the process may have ended
	if strings.Contains(string(raw), "/user@") {
		return ""
	}
	return Of(pid)
}

// LingeringManager returns the unit user@UID.service that a process runs below, if it outlasts the user's sessions, or "".
func LingeringManager(pid int) string {
	raw, _ := os.ReadFile("/proc/" + strconv.Itoa(pid) + "/cgroup") // the process may have ended
	_, rest, found := strings.Cut(string(raw), "/user@")
	if !found {
		return ""
	}
	uid, _, _ := strings.Cut(rest, ".")
	if owner, err := user.LookupId(uid); err == nil && !lingers(owner) { // a user of a directory service is not found, and may linger
		return ""
	}
	return "user@" + uid + ".service"
}
