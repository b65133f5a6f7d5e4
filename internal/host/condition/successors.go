package condition

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/host/unit"
)

// This file recognizes the services that an update has stopped on purpose.

// wasRenamed reports whether a service has stopped, and a new one runs its command and starts at boot.
func (c Condition) wasRenamed(service string, before Condition) bool {
	for name, s := range c.Units {
		if s.Well && s.Duty == unit.Always && !before.Units[name].Active && s.Command != "" && s.Command == before.Units[service].Command {
			return c.unit(service).Stopped
		}
	}
	return false
}

// hasNewSocket reports whether a socket has begun to listen for a service, or for instances of its template.
func (c Condition) hasNewSocket(service string, before Condition) bool {
	for name, s := range c.Units {
		base, isSocket := strings.CutSuffix(name, ".socket")
		if isSocket && s.Well && !before.Units[name].Well && (base+".service" == service || slices.Contains(s.Triggers, service)) {
			return true
		}
	}
	return false
}

// wasRetired reports whether a service was disabled and its file removed, while its ports stay open and no other unit fails.
// An update that merely lacks the file leaves the link that enables it.
func (c Condition) wasRetired(service string, before Condition) bool {
	for port, owner := range before.Ports {
		if owner == service && c.Ports[port] == "" {
			return false
		}
	}
	for name, s := range c.Units {
		if _, known := before.Units[name]; !known && !s.Well && s.Duty != unit.Job {
			return false
		}
	}
	return slices.Contains(before.UnitFiles, service) && !slices.Contains(c.UnitFiles, service)
}

func unitFiles() (names []string) {
	for _, dir := range []string{"/etc/systemd/system", "/etc/systemd/system/*", "/lib/systemd/system", "/usr/lib/systemd/system"} {
		files, _ := filepath.Glob(dir + "/*.service") // the pattern is valid
		for _, file := range files {
			names = append(names, filepath.Base(file))
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
