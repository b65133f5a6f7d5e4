package patch

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// This file decides which services may run during an installation.

// addStops sets n.Late and n.Early.
func (l Local) addStops(ctx context.Context, n *host.Needs, all []running, pending []model.PackageChange, patch footprint) error {
	if len(pending) == 0 || len(all) == 0 {
		return nil
	}
	n.Early = map[string]string{}
	if _, isApt := l.packageManager().(apt.Manager); !isApt {
		for _, r := range all {
			n.Early[r.name] = "dnf cannot repeat a scriptlet that was refused a restart"
		}
		return nil
	}
	prints, err := l.footprints(ctx, system.NamesOf(pending))
	if err != nil {
		return err
	}
	for _, r := range slices.Backward(all) { // dependencies first
		why := r.whyEarly(prints)
		if name := patch.stoppedUnit(r); why == "" && name != "" {
			why = "a script of the patch stops " + name
		}
		for _, other := range all {
			if why == "" && r.needs(other) && n.Early[other.name] != "" {
				why = "it needs " + other.name
			}
		}
		if why == "" {
			n.Late = append(n.Late, r.name)
		} else {
			n.Early[r.name] = why
		}
	}
	return nil
}

// whyEarly returns the reason why a service cannot run during the installation of some packages, or "".
func (r running) whyEarly(prints map[string]footprint) string {
	switch {
	case r.manifest.StopEarly:
		return "its manifest has stop-early"
	case r.manifest.Unit == "":
		return "it has no unit"
	}
	if own := ownPackages(r.unit, recipe.Of(r.manifest), prints); len(own) > 0 {
		return "the patch updates its own " + natural.List(own, 3)
	}
	for _, u := range r.upstream {
		if len(ownPackages(u, "", prints)) > 0 {
			return "the patch updates " + u.Name + ", which it needs"
		}
	}
	for _, u := range r.withUpstream() {
		if u.IndirectStop != "" {
			return "a script could stop " + u.Name + " through " + u.IndirectStop
		}
	}
	if !r.unit.Active {
		return "it does not run"
	}
	return ""
}

func (r running) withUpstream() []unit.State { return append([]unit.State{r.unit}, r.upstream...) }

// ownPackages returns the packages that are more to a unit than a library or an interpreter.
func ownPackages(u unit.State, recipeName string, prints map[string]footprint) []string {
	own, _ := ownCode(u)
	programs := programsOf(u)
	for _, program := range programs {
		own.Add(program)
	}
	dirs := privateDirs(u, programs)
	return slices.DeleteFunc(slices.Sorted(maps.Keys(prints)), func(name string) bool {
		f := prints[name]
		extends := slices.ContainsFunc(programs, func(program string) bool { return system.Extends(f.files, program) })
		addsTo := slices.ContainsFunc(dirs, func(dir string) bool { return f.files[dir] })
		return !f.replaces(own) && !extends && !addsTo && !recipe.Owns(recipeName, name)
	})
}

// programsOf returns the programs of all processes of a unit, except for interpreters.
func programsOf(u unit.State) (programs []string) {
	for _, pid := range u.Processes {
		program := proc.Executable(pid).Path
		if program != "" && !slices.Contains(programs, program) && !instance.IsInterpreter(program) && !proc.InContainer(pid) {
			programs = append(programs, program)
		}
	}
	return programs
}

// privateDirs returns the directories in which, by convention, a service finds its plug-ins and its helper programs.
func privateDirs(u unit.State, programs []string) (dirs []string) {
	parents, _ := filepath.Glob("/usr/lib/*-linux-*") // the pattern is valid
	parents = append(parents, "/usr/lib", "/usr/libexec", "/usr/share", "/opt")
	stem, _, _ := strings.Cut(strings.TrimSuffix(u.Name, ".service"), "@")
	for _, name := range append([]string{stem}, programs...) {
		for _, parent := range parents {
			dirs = append(dirs, parent+"/"+filepath.Base(name))
		}
	}
	return dirs
}
