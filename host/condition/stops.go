package condition

import (
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/unit"
)

// This file recognizes the services that have stopped for a harmless reason.

// explainStop judges a service that should run, and has stopped without a failure. It returns no Kind if nothing is lost.
func (c Condition) explainStop(service string, before Condition) (Kind, string) {
	is := c.unit(service)
	switch {
	case c.wasRetired(service, before):
		return Warning, service + " was removed"
	case c.hasNewSocket(service, before):
		return "", ""
	case is.PausedBy != "":
		return Warning, service + " is stopped while " + is.PausedBy + " runs"
	case is.Finished && is.OnBus: // the bus starts it again
		return "", ""
	case c.finishedItsWork(service, before):
		return Warning, service + " has ended by itself, with exit status 0"
	}
	return Stopped, is.Description
}

// finishedItsWork reports whether a process that served no clients has exited with 0, untouched by the update.
func (c Condition) finishedItsWork(service string, before Condition) bool {
	was, is := before.Units[service], c.unit(service)
	sameProcess := is.MainPID == was.MainPID && c.BootID == before.BootID
	listeners := slices.AppendSeq(slices.Collect(maps.Values(before.Ports)), maps.Values(before.Sockets))
	return is.Finished && sameProcess && is.Updated.Equal(was.Updated) && !slices.Contains(listeners, service)
}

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
		if _, known := before.Units[name]; !known && !s.Well && !s.Idle && s.Duty != unit.Job {
			return false
		}
	}
	return slices.Contains(before.UnitFiles, service) && !slices.Contains(c.UnitFiles, service)
}

func unitFiles() (names []string) {
	for _, dir := range []string{"/etc/systemd/system", "/etc/systemd/system/*", "/lib/systemd/system", "/usr/lib/systemd/system"} {
		files, _ := filepath.Glob(dir + "/*") // the pattern is valid
		for _, file := range files {
			if slices.Contains([]string{".service", ".timer", ".path"}, filepath.Ext(file)) {
				names = append(names, filepath.Base(file))
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func enabledUnits() (names []string) {
	const dir = "/etc/systemd/system/"
	links, _ := filepath.Glob(dir + "*.*s/*") // as in multi-user.target.wants and .requires; the pattern is valid
	for _, link := range links {
		name := filepath.Base(link)
		mask, _ := os.Readlink(dir + name)
		if _, err := os.Stat(link); err == nil && mask != os.DevNull { // the removal of a package leaves the link
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// Dismissed reports whether a unit of an earlier record has stopped without dying, and was deleted, disabled or masked.
// The caller must know that no update has done that.
func (c Condition) Dismissed(name string, before Condition) bool {
	if c.Unknown != "" || c.Booting || c.Died(name) {
		return false
	}
	is := c.unit(name)
	down := is.Stopped || is.Failed // some programs answer a stop with an error
	return down && !c.Keeps(name, before)
}

// Keeps reports whether a unit still has its file and the link that enables it, as far as it had them in an earlier record.
func (c Condition) Keeps(name string, before Condition) bool {
	deleted := slices.Contains(before.UnitFiles, name) && !slices.Contains(c.UnitFiles, name)
	disabled := len(c.Enabled) > 0 && slices.Contains(before.Enabled, name) && !slices.Contains(c.Enabled, name)
	return !deleted && !disabled
}

// Died reports whether a unit that has stopped is known to have done so unasked.
func (c Condition) Died(name string) bool {
	return c.Stops[name] == unit.Unasked || c.unit(name).Exited
}

// Deaths counts the unplanned restarts of a unit since an earlier record.
func (c Condition) Deaths(name string, before Condition) int {
	was, is := before.Units[name].Restarts, c.unit(name).Restarts
	if c.BootID != before.BootID || is < was { // the count has begun again
		return is
	}
	return is - was
}
