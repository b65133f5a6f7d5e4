package condition

import (
	"context"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/unit"
)

// This file covers the work that no enabled service stands for: units started by hand, jobs, containers and Unix sockets.

// addContainers adds root's containers that are meant to keep running. It starts no engine.
func (c *Condition) addContainers(ctx context.Context) {
	podmanRuns := slices.ContainsFunc(proc.All(), func(pid int) bool { return proc.Name(pid) == "conmon" })
	for engine, runs := range map[string]bool{"docker": c.Units["docker.service"].Active, "podman": podmanRuns} {
		if !runs {
			continue
		}
		// The engine holds the published ports of its containers, which come and go.
		maps.DeleteFunc(c.Ports, func(_, owner string) bool { return owner == engine+".service" })
		ids := strings.TrimSpace(c.output(ctx, engine+" ps --quiet --filter status=running"))
		if ids == "" {
			continue
		}
		c.Podman = c.Podman || engine == "podman"
		inspect := engine + " inspect --format {{.Name}}:{{.HostConfig.RestartPolicy.Name}} " + ids
		for entry := range strings.FieldsSeq(c.output(ctx, inspect)) {
			if name, policy, _ := strings.Cut(entry, ":"); policy == "always" || policy == "unless-stopped" {
				c.Containers = append(c.Containers, strings.TrimPrefix(name, "/"))
			}
		}
		delete(c.Defects, inspect) // a container has ended since the list
	}
	slices.Sort(c.Containers)
}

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
	warn := func(name, text string) {
		if !c.ignores(name) {
			all = append(all, Loss{Name: name, Text: text, Kind: Warning})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(before.Units)) {
		if was := before.Units[name]; was.Well && was.ByHand && c.BootID != before.BootID && c.unit(name).Stopped {
			warn(name, name+" is not enabled, so the reboot has ended it")
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.Units)) {
		is, was := c.Units[name], before.Units[name]
		if is.Duty == unit.Job && is.Failed && !was.Failed && !was.Exited && is.Updated.After(before.At) {
			warn(name, is.Description+" since its update")
		}
	}
	for _, name := range before.Containers {
		if !slices.Contains(c.Containers, name) {
			warn(name, "the container "+name+" no longer runs")
		}
	}
	for _, path := range slices.Sorted(maps.Keys(before.Sockets)) {
		if owner := before.Sockets[path]; c.Sockets[path] == "" && c.Units[owner].Well && c.Units[owner].Duty == unit.Always {
			warn(owner, owner+" no longer listens on "+path)
		}
	}
	return all
}
