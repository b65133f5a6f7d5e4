package host

import (
	"context"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/theseusd/theseus/internal/service/host/proc"
	"github.com/theseusd/theseus/internal/service/host/system"
	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/internal/service/host/unit"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
)

// running is a service with the state of its unit, if it has one.
type running struct {
	name     string
	manifest manifest.Service
	unit     unit.State
	err      error // why its manifest cannot be used
}

// listRunning returns the services of the host, with each service before its dependencies.
func (l Local) listRunning(ctx context.Context) (all []running, err error) {
	services, err := l.Services(ctx)
	if err != nil {
		return nil, err
	}
	for _, one := range services {
		v, err := l.service(one.Name).view()
		r := running{name: one.Name, manifest: v.current.Manifest, err: err}
		if r.manifest.Unit != "" {
			if r.unit, err = unitOf(r.manifest).State(ctx); err != nil {
				return nil, err
			}
		}
		all = append(all, r)
	}
	return inStopOrder(all), nil
}

// needs reports whether r cannot run without other.
func (r running) needs(other running) bool {
	return slices.Contains(r.manifest.Needs, other.name) || slices.Contains(other.unit.StopsWith, r.unit.Name)
}

// inStopOrder sorts dependents first. It breaks a cycle at an arbitrary, fixed place.
func inStopOrder(all []running) (sorted []running) {
	seen := map[string]bool{}
	var add func(running)
	add = func(r running) {
		if seen[r.name] {
			return
		}
		seen[r.name] = true
		for _, other := range all {
			if other.needs(r) || slices.Contains(other.unit.After, r.unit.Name) {
				add(other)
			}
		}
		sorted = append(sorted, r)
	}
	for _, r := range all {
		add(r)
	}
	return sorted
}

// code returns the files that the service's processes have loaded, plus its unit's program and unit file.
func (r running) code() (uses []proc.Use) {
	for _, pid := range r.unit.Processes {
		uses = append(uses, proc.Code(pid)...)
	}
	return append(uses, proc.Use{Kind: proc.Argument, Path: r.unit.Program}, proc.Use{Kind: proc.Argument, Path: r.unit.File})
}

// packaged matches the directories in which a package manager keeps programs and libraries.
var packaged = regexp.MustCompile(`^/(usr|opt|bin|sbin|lib\w*)/`)

// temporarySuffix matches what dpkg and rpm append to the name of a file while they replace it.
var temporarySuffix = regexp.MustCompile(`(\.dpkg-(new|tmp)|;[0-9a-f]{8})$`)

// replacedCode returns the path of a program or library that was replaced since it was loaded, or "".
// A deleted data file or shared memory does not count.
func replacedCode(u proc.Use) string {
	path := temporarySuffix.ReplaceAllString(u.Path, "")
	isCode := u.Kind == proc.Program || loadable.MatchString(path) || exists(path)
	if !u.Deleted || u.Written || !packaged.MatchString(path) || tree.Within(path, treesDir) || !isCode {
		return ""
	}
	return path
}

// Needs implements System.
func (l Local) Needs(ctx context.Context, run string) (Needs, error) {
	if run == "" {
		return l.needs(ctx, nil)
	}
	f, err := l.frozen(run)
	if err != nil {
		return Needs{}, err
	}
	pending := f.Packages
	if l.patch().Succeeded() {
		pending = nil
	}
	n, err := l.needs(ctx, pending)
	if err != nil || !l.patch().Begun() {
		return n, err
	}
	if n.Installing, err = l.installing(ctx); err != nil {
		return n, err
	}
	n.Changed, err = l.patch().Changed(ctx, f.Packages)
	return n, err
}

// needs works out whether the host needs a reboot and which services need a restart. It includes the effects
// of pending, the packages that are not installed yet.
func (l Local) needs(ctx context.Context, pending []model.PackageChange) (n Needs, err error) {
	root, manager := l.config.Root, l.packageManager()
	n.Boot, n.Pending = system.CurrentBoot(root), len(pending) > 0
	if n.Reboot, n.RebootReason = system.NeedsReboot(root, n.Boot.Kernel, system.BootTime()); system.HasKernel(pending) {
		n.Reboot, n.RebootReason = model.NeedYes, "a new kernel"
	}
	if root == "" {
		n.Locked, n.Inhibited = textOf(manager.CheckLocks()), textOf(system.CheckInhibitors(ctx))
		if need, why := manager.WantsReboot(ctx); n.Reboot != model.NeedYes && need != model.NeedNo {
			n.Reboot, n.RebootReason = need, why
		}
	}
	all, err := l.listRunning(ctx)
	if err != nil {
		return n, err
	}
	var changing map[string]bool
	if n.Pending && len(all) > 0 {
		if changing, err = manager.Files(ctx, pending); err != nil {
			return n, err
		}
	}
	n.Replaced = map[string]string{}
	restart := map[string]bool{}
	for _, r := range all {
		restart[r.name] = n.Pending && r.manifest.Unit == "" // without a unit its files are unknown, so assume that the patch affects it
		for _, u := range r.code() {
			if file := replacedCode(u); file != "" {
				n.Replaced[r.name], restart[r.name] = file, true
			} else if changing[u.Path] && !isDir(realPath(u.Path)) {
				restart[r.name] = true
			}
		}
	}
	for _, r := range slices.Backward(all) {
		restart[r.name] = restart[r.name] || slices.ContainsFunc(all, func(other running) bool { return restart[other.name] && r.needs(other) })
	}
	for _, r := range all {
		if n.Services = append(n.Services, r.name); restart[r.name] {
			n.Restart = append(n.Restart, r.name)
		}
	}
	return n, nil
}

func realPath(path string) string {
	real, _ := filepath.EvalSymlinks(path)
	return real
}
