package patch

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/attempt"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// running is a service with the state of its unit, if it has one.
type running struct {
	name     string
	manifest manifest.Service
	runAs    string // "" is the user of its unit
	files    string // the directory of its files; "" is the root
	unit     unit.State
	upstream []unit.State // the units whose stop also stops it
	err      error        // why its manifest cannot be used
}

// listRunning returns the services of the host, with each service before its dependencies.
func (l Local) listRunning(ctx context.Context) (all []running, err error) {
	services, err := l.Services(ctx)
	if err != nil {
		return nil, err
	}
	for _, one := range services {
		s := l.Service(one.Name)
		v, err := s.View()
		all = append(all, running{name: one.Name, manifest: v.Current.Manifest, runAs: v.RunAs, files: s.FilesOf(v.Current), err: err})
	}
	for _, m := range l.found {
		if !slices.ContainsFunc(all, func(r running) bool { return r.manifest.Unit == m.Unit }) {
			all = append(all, running{name: m.Name, manifest: m, runAs: m.User})
		}
	}
	for i, r := range all {
		if r.manifest.Unit == "" {
			continue
		}
		all[i].unit, all[i].upstream, err = records.UnitOf(r.manifest).WithUpstream(ctx)
		if err != nil {
			return nil, err
		}
	}
	return inStopOrder(all), nil
}

// needs reports whether r cannot run without other.
func (r running) needs(other running) bool {
	return slices.Contains(r.manifest.Needs, other.name) || r.stopsWith(other.unit.Name)
}

func (r running) stopsWith(name string) bool {
	return slices.ContainsFunc(r.upstream, func(u unit.State) bool { return u.Name == name })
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

// Needs implements host.System.
func (l Local) Needs(ctx context.Context, run string) (n host.Needs, err error) {
	if run == "" {
		return l.needs(ctx, nil)
	}
	f, err := l.frozen(run)
	if err != nil {
		return n, err
	}
	p := l.patch(run)
	pending, err := p.Outstanding(ctx, f.Packages)
	if err != nil {
		return n, err
	}
	if n, err = l.needsWith(ctx, pending, f.Stops); err != nil {
		return n, err
	}
	if err := l.addWayBack(&n, p, run); err != nil {
		return n, err
	}
	if err := l.addPostponed(ctx, &n, p); err != nil {
		return n, err
	}
	addLeftOut(&n, p, f)
	switch installing, err := installer.Running(ctx, l.Root); {
	case err != nil:
		return n, err
	case p.Begun():
		n.Installing = installing
		n.Changed, err = p.Changed(ctx, f.Packages)
		if p.Manager == (dnf.Manager{}) { // that of an undo differs
			kept, _ := undo.LastKept() // addWayBack reports the error if undo is on
			n.Downgrades = kept.Downgrades(run, n.Changed, p.Manager.Builds(ctx).Sources())
		}
		if err != nil || !p.Succeeded() {
			return n, err
		}
		warnings, err := installer.SetAside(ctx, p, n.Changed)
		n.Warnings = slices.Concat(n.Warnings, warnings, apt.SourceWarnings(ctx, p.Manager))
		if err == nil {
			err = l.addUnstopped(ctx, &n, p)
		}
		return n, err
	case installing:
		n.Locked = installer.ErrRunning.Error()
	}
	return n, nil
}

// needs works out whether the host needs a reboot and which services need a restart. It includes the effects
// of pending, the packages that are not installed yet.
func (l Local) needs(ctx context.Context, pending []model.PackageChange) (host.Needs, error) {
	return l.needsWith(ctx, pending, nil)
}

// needsWith also takes host.Frozen.Stops.
func (l Local) needsWith(ctx context.Context, pending []model.PackageChange, stops map[string][]string) (n host.Needs, err error) {
	ctx = unit.WithSnapshot(ctx)
	root, manager := l.Root, l.packageManager()
	n.Boot, n.Pending = system.CurrentBoot(root), len(pending) > 0
	n.Reboot, n.RebootReason = kernel.NeedsReboot(root, n.Boot.Kernel, kernel.BootTime())
	if why := kernel.RebootFor(pending); why != "" {
		n.Reboot, n.RebootReason = model.NeedYes, why
	}
	n.MissedKernel = kernel.Missed(root)
	n.Warnings = kernel.Warnings(root)
	if n.Trial, err = l.trialNeeds(n.Boot, pending); err != nil {
		return n, err
	}
	if root == "" {
		n.Locked, n.Inhibited = host.ErrorText(manager.CheckLocks()), host.ErrorText(kernel.CheckInhibitors(ctx))
		if need, why := manager.WantsReboot(ctx); n.Reboot != model.NeedYes && need != model.NeedNo {
			n.Reboot, n.RebootReason = need, why
		}
	}
	if n.Inhibited == "" {
		n.Inhibited = host.ErrorText(attempt.CheckIdle(ctx, root))
	}
	all, err := l.listRunning(ctx)
	if err != nil {
		return n, err
	}
	patch, err := footprintOf(ctx, manager, pending)
	if err != nil {
		return n, err
	}
	for _, units := range scriptStops(pending, stops) {
		patch.stops = append(patch.stops, units...)
	}
	if n.Others, err = l.others(ctx, all, patch); err != nil {
		return n, err
	}
	addServices(&n, all, patch)
	err = l.addStops(ctx, &n, all, pending, patch)
	return n, err
}

func addServices(n *host.Needs, all []running, patch footprint) {
	n.Replaced = map[string]string{}
	n.Invocations = map[string]string{}
	n.Dependents = map[string][]string{}
	var affected []string
	for _, r := range all {
		n.Services = append(n.Services, r.name)
		if r.unit.Active {
			n.Invocations[r.name] = r.unit.Invocation
		}
		for _, other := range all {
			if other.needs(r) {
				n.Dependents[r.name] = append(n.Dependents[r.name], other.name)
			}
		}
		if slices.ContainsFunc(n.Others.Restart, r.stopsWith) {
			n.Others.Services = append(n.Others.Services, r.name)
		}
		code := codeOf(r.unit)
		if code.Replaced != "" {
			n.Replaced[r.name] = code.Replaced
			n.OldFiles = append(n.OldFiles, code.Old...)
		}
		if code.Replaced != "" && !code.Certain {
			n.Doubtful = append(n.Doubtful, r.name)
		}
		unknown := n.Pending && r.manifest.Unit == "" // without a unit its files are unknown, so assume that the patch affects it
		byScript := patch.restarts(r.unit) || patch.stoppedUnit(r) != ""
		if unknown || code.Replaced != "" || patch.replaces(code) || byScript || slices.ContainsFunc(r.upstream, patch.touches) {
			affected = append(affected, r.name)
		}
	}
	n.Restart = n.WithDependents(affected)
}
