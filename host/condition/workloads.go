package condition

import (
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/unit"
)

// This file covers the work that no enabled service stands for: units started by hand, jobs, containers and Unix sockets.

// unixListeners returns the unit that listens at each path, unless that path seems to have a process ID or a random part.
func unixListeners(pids []int) map[string]string {
	lasting, generated := regexp.MustCompile(`^/(run|var/(run|lib))/.*\.sock(et)?$`), regexp.MustCompile(`\d{3}|[0-9a-f]{8}`)
	table, _ := os.ReadFile("/proc/net/unix") // systemd needs a kernel that has it
	paths := map[string]string{}              // by the socket's inode
	for line := range strings.Lines(string(table)) {
		const accepts = "00010000"
		if f := strings.Fields(line); len(f) == 8 && f[3] == accepts && lasting.MatchString(f[7]) && !generated.MatchString(f[7]) {
			paths[f[6]] = f[7]
		}
	}
	return ownersOf(paths, pids)
}

func (c Condition) lostWorkloads(before Condition) (all []Loss) {
	warn := func(name, text string, hold Hold) {
		if !c.Ignores(name) {
			all = append(all, warning(name, text, hold))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before.Units)) {
		if was := before.Units[name]; was.Well && was.ByHand && c.BootID != before.BootID && c.unit(name).Stopped {
			warn(name, name+" is not enabled, so the reboot has ended it", before.holdForEnded())
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Units)) {
		is, was := c.Units[name], before.Units[name]
		if is.Duty == unit.Job && is.Failed && !was.Failed && !was.Exited && is.Updated.After(before.At) {
			warn(name, is.Description+" since its update", Holds)
		}
	}
	all = append(all, c.lostContainers(before)...)
	for _, path := range slices.Sorted(maps.Keys(before.Sockets)) {
		if owner := before.Sockets[path]; c.Sockets[path] == "" && c.Units[owner].Well && c.Units[owner].Duty == unit.Always {
			warn(owner, owner+" no longer listens on "+path, Holds)
		}
	}
	return all
}

// holdForEnded judges the end of a service that is not enabled. Pacemaker moves such services between hosts.
func (c Condition) holdForEnded() Hold {
	if c.Units["pacemaker.service"].Active {
		return NoHold
	}
	return HoldsByTurn
}
