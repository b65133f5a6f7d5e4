package patch

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// linksFile holds host.Links.Daemons from the starts of the installations. A unit that has died no longer shows its code.
const linksFile = system.PatchDir + "/links.json"

// Links implements host.System.
func (l Local) Links(ctx context.Context, run string, packages []string) (links host.Links, err error) {
	if _, err := l.hostConfig(); err != nil {
		return links, err
	}
	prints, err := l.footprints(ctx, packages)
	if err != nil {
		return links, err
	}
	if links.Daemons, err = l.presentLinks(ctx, prints); err != nil {
		return links, err
	}
	earlier, err := disk.ReadOptional[map[string]host.Link](linksFile)
	if err != nil {
		return links, host.Refused("%v", err)
	}
	unasked := func(name string) bool { return !slices.Contains(packages, name) }
	for name, link := range earlier {
		link.Own = slices.DeleteFunc(link.Own, unasked)
		link.Loaded = slices.DeleteFunc(link.Loaded, unasked)
		links.Daemons[name] = withEarlier(links.Daemons[name], link)
	}
	links.Boot = bootPackages(prints)
	if p := l.patch(run); run != "" && !p.Succeeded() {
		links.Failed = installer.FailedPackages(p, packages)
		links.Unfinished = p.Manager.Check(ctx) != nil
	}
	return links, ctx.Err()
}

// rememberLinks adds the packages of an installation to linksFile, and drops the units that the host no longer has.
func (l Local) rememberLinks(ctx context.Context, packages []string) error {
	prints, err := l.footprints(ctx, packages)
	if err != nil {
		return err
	}
	links, err := l.presentLinks(ctx, prints)
	if err != nil {
		return err
	}
	earlier, _ := disk.ReadOptional[map[string]host.Link](linksFile) // a damaged file is replaced
	for name, link := range links {
		links[name] = withEarlier(link, earlier[name])
	}
	return disk.WriteJSON(linksFile, links)
}

func withEarlier(now, earlier host.Link) host.Link {
	union := func(a, b []string) []string { return slices.Compact(slices.Sorted(slices.Values(slices.Concat(a, b)))) }
	return host.Link{Own: union(now.Own, earlier.Own), Loaded: union(now.Loaded, earlier.Loaded), Runs: now.Runs}
}

// footprints returns the footprint of each installed package among names.
func (l Local) footprints(ctx context.Context, names []string) (map[string]footprint, error) {
	files, err := l.packageManager().FilesByPackage(ctx, names)
	scripts := apt.ControlFiles(names, "postinst")
	all := map[string]footprint{}
	for name := range files {
		all[name] = footprint{files: files[name], units: restartedByScript(scripts[name])}
	}
	return all, err
}

func (l Local) presentLinks(ctx context.Context, prints map[string]footprint) (map[string]host.Link, error) {
	ctx = unit.WithSnapshot(ctx)
	services, err := l.listRunning(ctx)
	if err != nil {
		return nil, err
	}
	units, err := unit.Summaries(ctx)
	if err != nil {
		return nil, err
	}
	links := map[string]host.Link{}
	processes := l.otherProcesses(services)
	for name, s := range units {
		u := unit.State{Name: name, Names: s.Aliases, File: s.File, Active: s.Well, Duty: s.Duty}
		if s.MainPID != 0 && len(processes[name]) > 0 {
			u.Processes = append([]int{s.MainPID}, processes[name]...)
		} else if s.Failed || s.Settling || len(processes[name]) > 0 { // only its command line shows its program
			if u, err = (unit.Unit{Name: name, Timeout: time.Minute}).State(ctx); err != nil {
				return nil, err
			}
		}
		links[name] = linkOf(u, prints)
	}
	for _, r := range services {
		links[r.name] = withParts(linkOf(r.unit, prints), recipe.Of(r.manifest), slices.Sorted(maps.Keys(prints)))
	}
	return links, nil
}

// withParts takes the other parts of a recipe's service for its own, unless its program was updated. PostgreSQL under Patroni
// is then suspected before the libraries.
func withParts(link host.Link, recipeName string, packages []string) host.Link {
	if len(link.Own) > 0 {
		return link
	}
	for _, name := range packages {
		if recipe.Owns(recipeName, name) {
			link.Own = append(link.Own, name)
		}
	}
	return link
}

// ownCode returns the unit files, the program and the script of a unit, and the program of its main process.
func ownCode(u unit.State) (instance.Code, string) {
	program := u.Program
	files := slices.Concat([]string{u.File, u.Program}, u.DropIns, u.Args)
	if len(u.Processes) > 0 {
		program = proc.Executable(u.Processes[0]).Path
		files = slices.Concat(files, []string{program}, proc.Arguments(u.Processes[0]))
	}
	own := instance.Code{Files: map[string]bool{}}
	for _, file := range files {
		if filepath.IsAbs(file) && !instance.IsInterpreter(file) {
			own.Add(file)
		}
	}
	return own, program
}

func linkOf(u unit.State, prints map[string]footprint) host.Link {
	link := host.Link{Runs: u.Active && u.Duty != unit.Job && len(u.Processes) > 0}
	own, program := ownCode(u)
	code := codeOf(u)
	for _, name := range slices.Sorted(maps.Keys(prints)) {
		switch f := prints[name]; {
		case f.replaces(own), system.Extends(f.files, program):
			link.Own = append(link.Own, name)
		case f.replaces(code), f.restarts(u):
			link.Loaded = append(link.Loaded, name)
		}
	}
	return link
}

// rebuildsInitrd matches a script or a list of triggers that has the initrd built again.
var rebuildsInitrd = lazyregexp.New(`(?m)^[^#\n]*\b(update-initramfs|dracut|dkms)\b`)

func bootPackages(prints map[string]footprint) []string {
	names := slices.Sorted(maps.Keys(prints))
	scripts, triggers := apt.ControlFiles(names, "postinst"), apt.ControlFiles(names, "triggers")
	return slices.DeleteFunc(names, func(name string) bool {
		files := prints[name].files
		hasHooks := files["/usr/share/initramfs-tools"] || files["/usr/lib/dracut"]
		return !system.IsBooted(name) && !hasHooks && !rebuildsInitrd.MatchString(scripts[name]+triggers[name])
	})
}
