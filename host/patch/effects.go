package patch

import (
	"context"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model/patch"
)

// This file tells the restarts of a patch apart by update, for the person who approves them. No turn depends on it.

// effects returns host.Frozen.Effects. It reads each file and process once, since a patch may have hundreds of updates.
func (l Local) effects(ctx context.Context, f host.Frozen) (map[string]host.Effect, error) {
	if len(f.Packages) == 0 {
		return nil, nil
	}
	services, err := l.listRunning(unit.WithSnapshot(ctx))
	if err != nil {
		return nil, err
	}
	names := system.NamesOf(f.Packages)
	files, err := l.packageManager().FilesByPackage(ctx, names)
	if err != nil {
		return nil, err
	}
	scripts := apt.ControlFiles(names, "postinst")
	stops := scriptStops(f.Packages, f.Stops)
	users := l.codeUsers(services, f.Needs)
	all := map[string]host.Effect{}
	for _, u := range patch.GroupUpdates(f.Packages, f.Sources) {
		patch := footprint{files: map[string]bool{}}
		for _, one := range u.Binaries {
			maps.Copy(patch.files, files[one.Name])
			patch.units = append(patch.units, restartedByScript(scripts[one.Name])...)
			patch.stops = append(patch.stops, stops[one.Name]...)
		}
		effect := users.effectOf(patch)
		effect.Reboot = kernel.RebootFor(u.Binaries) != ""
		all[u.Source] = effect
	}
	return all, nil
}

// codeUsers holds the units of a host with their code.
type codeUsers struct {
	needs    host.Needs
	services []running
	others   []string                 // the other units that run
	code     map[string]instance.Code // by unit; of the others only those that the patch affects
}

func (l Local) codeUsers(services []running, n host.Needs) codeUsers {
	users := codeUsers{needs: n, services: services, code: map[string]instance.Code{}}
	if l.Root == "" {
		processes := l.otherProcesses(services)
		users.others = slices.Sorted(maps.Keys(processes))
		for _, name := range slices.Concat(n.Others.Restart, n.Others.Reboot) {
			code := instance.LoadedCode(processes[name], nil, records.TreesDir)
			for _, file := range packagedUnitFiles(name) {
				code.Add(file)
			}
			users.code[name] = code
		}
	}
	for _, r := range services {
		for _, u := range r.withUpstream() {
			users.code[u.Name] = codeOf(u)
		}
	}
	return users
}

func (c codeUsers) effectOf(patch footprint) (effect host.Effect) {
	touches := func(u unit.State) bool { return patch.restarts(u) || patch.replaces(c.code[u.Name]) }
	var affected []string
	for _, r := range c.services {
		unknown := r.manifest.Unit == "" // see addServices
		if unknown || patch.stoppedUnit(r) != "" || slices.ContainsFunc(r.withUpstream(), touches) {
			affected = append(affected, r.name)
		}
	}
	effect.Restart = c.needs.WithDependents(affected)
	for _, name := range c.others {
		switch {
		case matchesAny(patch.units, name), matchesAny(patch.stops, name):
			effect.Restart = append(effect.Restart, name)
		case patch.replaces(c.code[name]):
			effect.Others = append(effect.Others, name)
		}
	}
	return effect
}
