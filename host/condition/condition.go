// Package condition records the units, mounts, ports and routes of a host, and compares two such records. It
// also finds the mounts that a reboot would lose.
//
// Harmless changes fail no turn. A service may stop if a new socket listens for it, if a new unit runs the same
// command, or while a job runs that has Conflicts= with it. After a reboot a mount may have a new file system, if the
// old one is on no device. A port that the kernel may have chosen may have another number.
package condition

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/unit"
)

// Condition is the state of a host.
type Condition struct {
	Units  map[string]unit.Summary `json:"units,omitempty"`
	Mounts map[string]Mount        `json:"mounts,omitempty"` // by directory
	Ports  map[string]string       `json:"ports,omitempty"`  // the unit or program that listens, by a name such as "22/tcp"
	Routes []string                `json:"routes,omitempty"` // their destinations

	FileSystems []string `json:"file-systems,omitempty"` // the UUIDs on all devices, mounted or not
	BadFstab    []string `json:"bad-fstab,omitempty"`    // the directories whose lines would fail; Defects says why

	Addresses []string          `json:"addresses,omitempty"`
	Routing   []string          `json:"routing,omitempty"`  // gateways, rules, and the routes of other tables, in words; sorted
	Firewall  map[string]string `json:"firewall,omitempty"` // a digest for each chain
	Defects   map[string]string `json:"defects,omitempty"`  // a description, by path or command

	// A record from release 1.4 has neither of these.
	Network Network               `json:"network,omitzero"`
	Stops   map[string]unit.Cause `json:"stops,omitempty"` // by unit

	UnitFiles  []string          `json:"unit-files,omitempty"` // the services and triggers that have a file, or a link that enables them
	Containers []string          `json:"containers,omitempty"` // those that run, and have a policy that restarts them
	Podman     bool              `json:"podman,omitempty"`     // root has a container of podman running
	Sockets    map[string]string `json:"sockets,omitempty"`    // like Ports, by path
	At         time.Time         `json:"at,omitzero"`

	// A record from before release 1.6 has none of these.
	Engines     map[string]Engine    `json:"engines,omitempty"`      // those that have answered, by name
	Guests      map[string]Container `json:"guests,omitempty"`       // their containers in any state, by name
	RandomPorts int                  `json:"random-ports,omitempty"` // the lowest port that the kernel chooses by itself

	// Enabled names the units that a link enables, and that have a file and no mask. A record from before release 1.7 lacks it.
	Enabled []string `json:"enabled,omitempty"`
	// Additional holds the addresses that may float. It is nil if they are unknown, as in a record from before release 1.7.
	Additional []DeviceAddress `json:"additional,omitzero"`
	// Sharing is added by the member to a record that later ones are compared with.
	Sharing *Sharing `json:"sharing,omitempty"`

	Unhealthy string   `json:"unhealthy,omitempty"` // the failure of the healthy command in host.yaml
	Ignore    []string `json:"ignore,omitempty"`    // the ignore list of host.yaml
	Managed   []string `json:"managed,omitempty"`   // the units of Theseus and of its services, which have their own probes
	BootID    string   `json:"boot-id,omitempty"`
	Booting   bool     `json:"booting,omitempty"` // the host is starting or shutting down
	Unknown   string   `json:"unknown,omitempty"` // why the host could not be recorded
}

// Read records this host. It needs root.
func Read(ctx context.Context) (c Condition, err error) {
	c.Booting, err = unit.HostChanges(ctx)
	if err != nil {
		return c, err
	}
	c.BootID = system.CurrentBoot("").ID
	if c.Units, err = unit.Summaries(ctx); err != nil {
		return c, err
	}
	if c.Stops, err = unit.Stops(ctx); err != nil {
		return c, err
	}
	if c.Mounts, err = mounts(ctx); err != nil {
		return c, err
	}
	processes := c.serviceProcesses()
	if c.Ports, err = portsOf(processes); err != nil {
		return c, err
	}
	if c.Routes, err = routes(); err != nil {
		return c, err
	}
	c.Defects = map[string]string{}
	c.At = time.Now()
	c.RandomPorts = firstRandomPort()
	c.UnitFiles = unitFiles()
	c.Enabled = enabledUnits()
	c.Sockets = unixListeners(processes)
	c.addContainers(ctx)
	c.Network.Parts = Parts{}
	c.addRouting(ctx)
	c.addResolver()
	c.addFirewall(ctx)
	c.addSSHD(ctx)
	c.addFileSystems()
	err = c.addDefects()
	return c, err
}

// Loss is something that was well, and no longer is.
type Loss struct {
	Name string // of the unit, mount, port or route, or "healthy"
	Text string
	Kind Kind
	Hold Hold // only for a Warning
}

// Hold says whether a warning on a first host keeps the other hosts waiting for as long as it lasts.
type Hold string

const (
	NoHold      Hold = ""        // it is ordinary, or NetworkLosses has it too
	Holds       Hold = "holds"   // nobody is likely to have meant it
	HoldsByTurn Hold = "by-turn" // a person could have meant it, so it holds only if it came with the turn's work
)

func warning(name, text string, hold Hold) Loss {
	return Loss{Name: name, Text: text, Kind: Warning, Hold: hold}
}

func holdsIf(lost bool) Hold {
	if lost {
		return Holds
	}
	return NoHold
}

// Kind classifies a Loss.
type Kind string

const (
	Warning   Kind = "warning"   // it does not fail a turn
	Stopped   Kind = "stopped"   // a unit was stopped, or has exited
	Changing  Kind = "changing"  // a unit may still start
	Settling  Kind = "settling"  // a unit has died, and must show that it now keeps running
	Broken    Kind = "broken"    // a unit has failed, or a mount is lost
	Unhealthy Kind = "unhealthy" // the healthy command fails
)

// Losses compares c with an earlier record.
func (c Condition) Losses(before Condition) []Loss {
	if c.Unknown != "" || before.Unknown != "" {
		return []Loss{{Name: "unknown", Text: "only its services were checked: " + cmp.Or(c.Unknown, before.Unknown), Kind: Warning}}
	}
	all := slices.Concat(c.lostUnits(before), c.lostSSHD(before), c.lostMounts(before), c.lostPorts(before), c.lostRoutes(before),
		c.lostWorkloads(before), c.lostFacilities(before), c.ChangedFirewall(before))
	if c.Unhealthy != "" && before.Unhealthy == "" {
		all = append(all, Loss{Name: "healthy", Text: c.Unhealthy, Kind: Unhealthy})
	}
	return all
}

// Ignores reports whether a unit has probes of its own, or a name is on the ignore list.
func (c Condition) Ignores(name string) bool {
	return slices.Contains(c.Managed, name) || c.listed(name)
}

// listed reports whether the ignore list has a unit or a path.
func (c Condition) listed(name string) bool { return system.Config{Ignore: c.Ignore}.Ignores(name) }

const notAtBoot = " no longer starts at boot"

func (c Condition) lostUnits(before Condition) (all []Loss) {
	for _, name := range slices.Sorted(maps.Keys(before.Units)) {
		if c.wasRenamed(name, before) {
			continue
		}
		loss := unitLoss(name, before.Units[name], c.unit(name))
		if loss.Kind == Stopped {
			loss.Kind, loss.Text = c.explainStop(name, before)
		}
		switch {
		case loss.Kind == "", c.listed(name):
			continue
		case loss.Hold != NoHold && c.wasRetired(name, before):
			loss.Hold = NoHold
		case loss.Hold != NoHold && c.Stops[name] == unit.Asked:
			loss.Hold = HoldsByTurn
		}
		aboutNextStart := loss.Text == name+notAtBoot || loss.Text == c.unit(name).NoStart // no probe sees that
		if aboutNextStart || !slices.Contains(c.Managed, name) {
			all = append(all, loss)
		}
	}
	return all
}

// unitLoss returns no Kind if a unit is no worse than before.
func unitLoss(name string, was, is unit.Summary) Loss {
	fault := func(kind Kind, text string) Loss { return Loss{Name: name, Text: text, Kind: kind} }
	ran := was.Well || was.Active && was.Settling && was.Restarts == 1 // one death is no loop
	updated := is.Updated.After(was.Updated)
	lostStart := was.NoStart == "" && is.NoStart != ""
	trigger := strings.HasSuffix(name, ".timer") || strings.HasSuffix(name, ".path")
	switch {
	case is.Idle && lostStart && (ran || was.Idle) && !is.Outdated:
		return fault(Broken, is.NoStart)
	case was.Idle && updated && is.Failed:
		return fault(Broken, is.Description)
	case was.Idle && updated && !is.Well && !is.Stopped:
		return fault(Changing, is.Description)
	case was.Idle && is.Failed: // it may have been broken before
		return warning(name, is.Description, Holds)
	case was.Settling && is.Failed && !ran && was.Duty != unit.Job:
		return warning(name, is.Description, NoHold)
	case was.Exited && is.Failed: // a one-shot whose effect should last, such as a firewall
		return warning(name, is.Description, Holds)
	case is.Well && is.Duty == unit.Always && lostStart && !is.Outdated:
		return fault(Broken, is.NoStart)
	case (is.Well && is.Duty != unit.Job || was.Exited && is.Exited) && lostStart:
		return warning(name, is.NoStart, holdsIf(!is.Outdated))
	case was.Exited && is.Exited && was.AtBoot && !is.AtBoot:
		return warning(name, name+notAtBoot, HoldsByTurn)
	case !ran, was.Duty == unit.Job, is.Stopped && was.Duty != unit.Always:
		return Loss{}
	case is.Well && was.Restarts == 0 && is.Restarts > 0:
		return warning(name, name+" has died, and was restarted", holdsIf(is.Restarts > 1))
	case is.Well && was.Duty == unit.Always && is.Duty == unit.Optional:
		return warning(name, name+notAtBoot, HoldsByTurn)
	case is.Well:
		return Loss{}
	case trigger && is.Stopped:
		return warning(name, is.Description, HoldsByTurn)
	case trigger, was.Duty == unit.Optional:
		return warning(name, is.Description, Holds)
	case is.Stopped:
		return fault(Stopped, is.Description)
	case is.Failed:
		return fault(Broken, is.Description)
	case is.Settling:
		return fault(Settling, is.Description)
	}
	return fault(Changing, is.Description)
}

// unit also finds a unit that an update has renamed, if the old name is still an alias.
func (c Condition) unit(name string) unit.Summary {
	for other, s := range c.Units {
		if other == name || slices.Contains(s.Aliases, name) {
			return s
		}
	}
	return unit.Summary{Stopped: true, Description: name + " no longer runs"}
}
