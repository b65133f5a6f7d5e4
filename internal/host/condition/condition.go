// Package condition records the units, mounts, ports and routes of a host, and compares two such records. It
// also finds the mounts that a reboot would lose.
package condition

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/host/system"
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

	// A root helper of release 1.4 records neither of these.
	Network Network               `json:"network,omitzero"`
	Stops   map[string]unit.Cause `json:"stops,omitempty"` // by unit

	UnitFiles  []string          `json:"unit-files,omitempty"` // the services that have a file, or a link that enables them
	Containers []string          `json:"containers,omitempty"`
	Podman     bool              `json:"podman,omitempty"`  // root has a container of podman running
	Sockets    map[string]string `json:"sockets,omitempty"` // like Ports, by path
	At         time.Time         `json:"at,omitzero"`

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
	c.UnitFiles = unitFiles()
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
	all := slices.Concat(c.lostUnits(before), c.lostSSHD(before), c.lostMounts(before), c.lostNetwork(before),
		c.lostWorkloads(before), c.lostFacilities(before), c.ChangedFirewall(before))
	if c.Unhealthy != "" && before.Unhealthy == "" {
		all = append(all, Loss{Name: "healthy", Text: c.Unhealthy, Kind: Unhealthy})
	}
	return all
}

func (c Condition) ignores(name string) bool {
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
		kind, text := unitLoss(name, before.Units[name], c.unit(name))
		if kind == Stopped {
			kind, text = c.explainStop(name, before)
		}
		if kind == "" || c.listed(name) {
			continue
		}
		aboutNextStart := text == name+notAtBoot || text == c.unit(name).NoStart // no probe sees that
		if aboutNextStart || !slices.Contains(c.Managed, name) {
			all = append(all, Loss{Name: name, Text: text, Kind: kind})
		}
	}
	return all
}

// unitLoss returns no Kind if a unit is no worse than before.
func unitLoss(name string, was, is unit.Summary) (Kind, string) {
	ran := was.Well || was.Active && was.Settling && was.Restarts == 1 // one death is no loop
	updated := is.Updated.After(was.Updated)
	lostStart := was.NoStart == "" && is.NoStart != ""
	switch {
	case is.Idle && lostStart && (ran || was.Idle) && !is.Outdated:
		return Broken, is.NoStart
	case was.Idle && updated && is.Failed:
		return Broken, is.Description
	case was.Idle && updated && !is.Well && !is.Stopped:
		return Changing, is.Description
	case was.Idle && is.Failed: // it may have been broken before
		return Warning, is.Description
	case was.Settling && is.Failed && !ran && was.Duty != unit.Job:
		return Warning, is.Description
	case was.Exited && is.Failed: // a one-shot whose effect should last, such as a firewall
		return Warning, is.Description
	case is.Well && is.Duty == unit.Always && lostStart && !is.Outdated:
		return Broken, is.NoStart
	case (is.Well && is.Duty != unit.Job || was.Exited && is.Exited) && lostStart:
		return Warning, is.NoStart
	case was.Exited && is.Exited && was.AtBoot && !is.AtBoot:
		return Warning, name + notAtBoot
	case !ran, was.Duty == unit.Job, is.Stopped && was.Duty != unit.Always:
		return "", ""
	case is.Well && was.Restarts == 0 && is.Restarts > 0:
		return Warning, name + " has died, and was restarted"
	case is.Well && was.Duty == unit.Always && is.Duty == unit.Optional:
		return Warning, name + notAtBoot
	case is.Well:
		return "", ""
	case was.Duty == unit.Optional, strings.HasSuffix(name, ".timer"), strings.HasSuffix(name, ".path"):
		return Warning, is.Description
	case is.Stopped:
		return Stopped, is.Description
	case is.Failed:
		return Broken, is.Description
	case is.Settling:
		return Settling, is.Description
	}
	return Changing, is.Description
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

func (c Condition) lostNetwork(before Condition) (all []Loss) {
	for _, port := range slices.Sorted(maps.Keys(before.Ports)) {
		owner := before.Ports[port]
		public := strings.TrimSuffix(port, onLoopback)
		mayHaveMoved := port != public || !c.Units[owner].Well || c.highPorts(owner) >= before.highPorts(owner)
		switch {
		case c.Ports[port] != "", c.listed(owner), c.mayEnd(owner, before), ephemeral(port) && mayHaveMoved:
		case c.Ports[public] != "":
			all = append(all, Loss{Name: port, Text: owner + " has opened " + public + ", which was only" + onLoopback, Kind: Warning})
		case c.Ports[port+onLoopback] != "":
			all = append(all, Loss{Name: port, Text: owner + " now has " + port + " only" + onLoopback, Kind: Warning})
		case !c.ignores(owner):
			all = append(all, Loss{Name: port, Text: owner + " no longer listens on " + port, Kind: Warning})
		}
	}
	for _, route := range before.Routes {
		if !slices.Contains(c.Routes, route) {
			all = append(all, Loss{Name: route, Text: "the route to " + route + " is gone", Kind: Warning})
		}
	}
	return all
}

// mayEnd reports whether a unit is a job, or has stopped after its work for a job, a login or a client.
func (c Condition) mayEnd(name string, before Condition) bool {
	was, known := before.Units[name]
	served := known && was.Duty != unit.Always && !was.ByHand && c.unit(name).Stopped
	return was.Duty == unit.Job || served
}

// highPorts counts the ephemeral ports of a unit that other hosts can reach.
func (c Condition) highPorts(owner string) (n int) {
	for port, name := range c.Ports {
		if name == owner && ephemeral(port) && !strings.HasSuffix(port, onLoopback) {
			n++
		}
	}
	return n
}
