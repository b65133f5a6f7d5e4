package unit

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	unitfile "github.com/coreos/go-systemd/v22/unit"
	"golang.org/x/sys/unix"
)

// Duty says whether a unit is expected to run.
type Duty string

const (
	Always   Duty = "always"    // it starts at boot, and keeps running
	OnDemand Duty = "on-demand" // a socket starts it, and it may exit when it is idle
	Optional Duty = "optional"  // an operator or a program has started it
	Job      Duty = "job"       // a one-shot, a transient unit, a login prompt, or the service of a timer or a path unit
)

// Summary is the state of a unit, for a comparison with a later one.
type Summary struct {
	Duty        Duty     `json:"duty"`
	Well        bool     `json:"well,omitempty"` // it runs, and has not just died
	Active      bool     `json:"active,omitempty"`
	Stopped     bool     `json:"stopped,omitempty"`
	Exited      bool     `json:"exited,omitempty"`   // it is active without a process
	Settling    bool     `json:"settling,omitempty"` // it has died, and has not run for SettleTime since
	Restarts    int      `json:"restarts,omitempty"` // see State; 0 if it last exited with a success
	Failed      bool     `json:"failed,omitempty"`
	Description string   `json:"description,omitempty"` // of its state, unless it is well
	Aliases     []string `json:"aliases,omitempty"`
	Triggers    []string `json:"triggers,omitempty"` // the services that it starts
	File        string   `json:"file,omitempty"`
	Command     string   `json:"command,omitempty"` // a digest of its command line, which may hold a secret

	AtBoot   bool   `json:"at-boot,omitempty"`  // another unit pulls it in
	NoStart  string `json:"no-start,omitempty"` // why its next start would fail
	Outdated bool   `json:"outdated,omitempty"` // see State; NoStart may then be wrong

	ByHand  bool      `json:"by-hand,omitempty"` // it could be enabled, and neither a unit nor the bus starts it
	Updated time.Time `json:"updated,omitzero"`  // only if Failed: the last change of its file or its program
}

// SettleTime is how long a unit must run after an automatic restart to count as well.
const SettleTime = time.Minute

// recycleTime replaces SettleTime for a worker that exits on purpose, to be restarted.
const recycleTime = 3 * time.Second

// pullsIn lists the dependency types through which a unit is started with another.
var pullsIn = []string{"WantedBy", "RequiredBy", "BoundBy", "UpheldBy"}

func (p properties) duty() Duty {
	triggers := p.units("TriggeredBy")
	switch {
	case p.text("Type") == "oneshot", p.flag("Transient"), strings.Contains(p.name(), "getty"):
		return Job
	case slices.ContainsFunc(triggers, func(name string) bool { return strings.HasSuffix(name, ".socket") }):
		return OnDemand
	case len(triggers) > 0:
		return Job
	case len(p.units(pullsIn...)) > 0:
		return Always
	}
	return Optional
}

func (p properties) summary(ctx context.Context) Summary {
	s := Summary{Duty: p.duty(), Active: p.active(), Stopped: p.in("inactive"), Failed: p.in("failed"), Restarts: p.restarts()}
	s.Aliases = slices.DeleteFunc(p.units("Names"), func(name string) bool { return name == p.name() })
	s.Triggers = p.units("Triggers")
	s.File = p.text("FragmentPath")
	if args := p.args(); len(args) > 0 {
		s.Command = fmt.Sprintf("%.4x", sha256.Sum256([]byte(strings.Join(args, " "))))
	}
	s.AtBoot = len(p.units(pullsIn...)) > 0
	if state := p.text("LoadState"); state == "bad-setting" || state == "error" {
		s.NoStart = noStart(p, "systemd cannot load its unit file").What
	} else if found := unusableFiles(p); len(found) > 0 {
		s.NoStart = found[0].What
	}
	s.Outdated = p.flag("NeedDaemonReload")
	s.ByHand = s.Duty == Optional && p.text("UnitFileState") == "disabled" && p.text("BusName") == ""
	if s.Failed && !p.flag("Transient") && p.text("UnitFileState") != "generated" {
		s.Updated = lastChange(p.text("FragmentPath"), p.program())
	}
	settled := SettleTime
	if s.Restarts > 0 && exitedCleanly(ctx, p.name()) {
		s.Restarts = 0
		settled = recycleTime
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
	return s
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
	for _, one := range units {
		p, err := b.properties(ctx, one.Name)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// Summaries returns the services, sockets, timers and path units that are active, changing or failed, by name.
func Summaries(ctx context.Context) (map[string]Summary, error) {
	ctx, b, end := Unit{Timeout: time.Minute}.session(ctx)
	defer end()
	units, err := b.list(ctx, "*.service", "*.socket", "*.timer", "*.path")
	all := map[string]Summary{}
	for _, p := range units {
		all[p.name()] = p.summary(ctx)
	}
	return all, err
}

// Awake returns the running services that a socket starts on demand, or may start after an update.
func Awake(ctx context.Context) (names []string, err error) {
	ctx, b, end := Unit{Timeout: time.Minute}.session(ctx)
	defer end()
	units, err := b.list(ctx, "*.service")
	for _, p := range units {
		if p.active() && p.duty() != Job && !strings.Contains(p.name(), "@") { // an instance may serve one connection
			names = append(names, p.name())
		}
	}
	return names, err
}

// Wake starts an idle service whose socket listens, as its next client would. It does not wait for the start.
func (u Unit) Wake(ctx context.Context) error {
	ctx, b, end := u.session(ctx)
	defer end()
	p, err := b.properties(ctx, u.Name)
	if err != nil || !p.in("inactive") || p.duty() != OnDemand || p.flag("RefuseManualStart") || p.text("LoadState") != "loaded" {
		return err
	}
	for _, name := range p.units("TriggeredBy") {
		trigger, err := b.properties(ctx, name)
		if err != nil {
			return err
		}
		if trigger.active() {
			return u.explain(ctx, "start", b.enqueue(ctx, u.Name))
		}
	}
	return nil
}

// MountedAtBoot reports whether a boot would mount a directory without a line in fstab. That is so if it has a
// unit file that another unit pulls in, or if this boot has mounted it in another way, as with a script.
func MountedAtBoot(ctx context.Context, dir string) (bool, error) {
	ctx, b, end := Unit{Timeout: time.Minute}.session(ctx)
	defer end()
	p, err := b.properties(ctx, unitfile.UnitNamePathEscape(dir)+".mount")
	switch {
	case err != nil || p.text("SourcePath") == "/etc/fstab" || p.flag("Transient"):
		return false, err
	case p.text("FragmentPath") != "":
		return p.startsAtBoot(), nil
	}
	boot, err := b.properties(ctx, "multi-user.target")
	const entered = "ActiveEnterTimestampMonotonic"
	return !boot.active() || get[uint64](p, entered) <= get[uint64](boot, entered), err
}
