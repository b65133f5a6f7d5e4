package unit

import (
	"context"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
)

// Duty says whether a unit is expected to run.
type Duty string

const (
	Always   Duty = "always"    // it starts at boot, and keeps running
	OnDemand Duty = "on-demand" // a socket starts it or a unit that needs it, and it may exit when it is idle
	Optional Duty = "optional"  // an operator, a login or a program has started it
	Job      Duty = "job"       // it is meant to end, like a one-shot, the service of a timer, or a tunnel that only these need
)

// pullsIn lists the dependency types through which a unit is started with another.
var pullsIn = []string{"WantedBy", "RequiredBy", "BoundBy", "UpheldBy"}

// graph follows the dependencies between units, and asks systemd once for each unit. After an error its answers
// are incomplete, so the caller checks err at the end.
type graph struct {
	ask   func(name string) (properties, error)
	units map[string]properties
	err   error
}

func (b *bus) graph(ctx context.Context, known ...properties) *graph {
	g := &graph{units: map[string]properties{}}
	g.ask = func(name string) (properties, error) { return b.properties(ctx, name) }
	for _, p := range known {
		g.units[p.name()] = p
	}
	return g
}

func (g *graph) unit(name string) properties {
	if g.units[name] == nil && g.err == nil {
		g.units[name], g.err = g.ask(name)
	}
	return g.units[name]
}

func (g *graph) duty(p properties) Duty {
	switch {
	case p.text("Type") == "oneshot", g.ends(p):
		return Job
	case p.hasSocket():
		return OnDemand
	case g.startsAtBoot(p):
		return Always
	case g.pulledBy(p, g.startedBySocket):
		return OnDemand
	case p.flag("StopWhenUnneeded"):
		return Job
	}
	return Optional
}

// ends reports whether a unit becomes inactive when its task, its connection or its login is over.
func (g *graph) ends(p properties) bool {
	triggers := p.units("TriggeredBy")
	if p.hasSocket() {
		return slices.ContainsFunc(triggers, func(name string) bool { return g.unit(name).flag("Accept") })
	}
	oneShot := p.text("Type") == "oneshot" && !p.flag("RemainAfterExit")
	return oneShot || len(triggers) > 0 || p.flag("Transient") || strings.Contains(p.name(), "getty")
}

func (p properties) hasSocket() bool {
	return slices.ContainsFunc(p.units("TriggeredBy"), func(name string) bool { return strings.HasSuffix(name, ".socket") })
}

func (g *graph) startedBySocket(name string) bool {
	p := g.unit(name)
	return p.hasSocket() && !g.ends(p)
}

// startsAtBoot reports whether the next boot would start a unit, and not stop it again as unneeded.
func (g *graph) startsAtBoot(p properties) bool {
	return g.pulledBy(p, isBootRoot) || g.pulledBy(p, g.isDefaultTarget)
}

// availableAtBoot is like startsAtBoot, but a socket, a timer or an automount unit may stand in for the unit.
func (g *graph) availableAtBoot(p properties) bool {
	return g.startsAtBoot(p) || slices.ContainsFunc(p.units("TriggeredBy"), func(name string) bool { return g.startsAtBoot(g.unit(name)) })
}

func (g *graph) isDefaultTarget(name string) bool { return name == g.unit("default.target").name() }

// isBootRoot reports whether each boot activates a unit: systemd reaches the targets of bootup(7), udev adds the
// devices, and logind starts the managers of lingering users.
func isBootRoot(name string) bool {
	if instance, isManager := strings.CutPrefix(name, "user@"); isManager {
		owner, err := user.LookupId(strings.TrimSuffix(instance, ".service"))
		return err == nil && lingers(owner)
	}
	targets := []string{"local-fs.target", "sysinit.target", "basic.target", "multi-user.target"}
	return slices.Contains(targets, name) || strings.HasSuffix(name, ".device")
}

func lingers(owner *user.User) bool {
	_, err := os.Stat("/var/lib/systemd/linger/" + owner.Username)
	return err == nil
}

// pulledBy reports whether a unit is a root, or a chain of dependencies leads to it from one.
func (g *graph) pulledBy(p properties, isRoot func(name string) bool) bool {
	names := []string{p.name()}
	for i := 0; i < len(names); i++ {
		if slices.ContainsFunc(names[i:], isRoot) {
			return true
		}
		for _, name := range g.holders(g.unit(names[i])) {
			if !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	return false
}

// holders returns the units that would start p after a reboot too, and whose end does not stop it.
func (g *graph) holders(p properties) []string {
	return slices.DeleteFunc(p.units(pullsIn...), func(name string) bool {
		releases := p.flag("StopWhenUnneeded") && g.ends(g.unit(name))
		return releases || p.linkedUntilReboot(name)
	})
}

// linkedUntilReboot reports whether `systemctl enable --runtime` has made the dependency of another unit on p.
// The links of generators give p the same state, but lie elsewhere.
func (p properties) linkedUntilReboot(other string) bool {
	if p.text("UnitFileState") != "enabled-runtime" {
		return false
	}
	links, _ := filepath.Glob("/run/systemd/system/" + other + ".*/" + p.name()) // a malformed pattern matches nothing
	return len(links) > 0
}
