package patch

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/os/unit"
)

// Shield implements host.System. A shield can be lifted even if the host was disabled since.
func (l Local) Shield(ctx context.Context, run string, services []string) error {
	if len(services) == 0 && l.Root == "" {
		return installer.Shield(ctx, l.patch(run), nil)
	}
	_, unlock, err := l.lockPatch(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if _, err := l.frozen(run); err != nil {
		return err
	}
	all, err := l.listRunning(unit.WithSnapshot(ctx))
	if err != nil {
		return err
	}
	for _, name := range services {
		if !slices.ContainsFunc(all, func(r running) bool { return r.name == name && r.manifest.Unit != "" }) {
			return host.Refused("%.64q is no service with a unit on this host: start the patch again", name)
		}
	}
	var units []string
	for _, r := range all { // dependents first
		if slices.Contains(services, r.name) {
			services = slices.Concat(services, r.manifest.Needs)
			units = append(units, r.vitalUnits()...)
		}
	}
	slices.Sort(units)
	return installer.Shield(ctx, l.patch(run), slices.Compact(units))
}

// vitalUnits returns the units whose stop or restart stops a service.
func (r running) vitalUnits() []string {
	names := []string{r.unit.Name}
	for _, u := range r.withUpstream() {
		names = append(names, u.StoppedBy...)
	}
	return names
}

// addPostponed sets n.Postponed after an installation, and makes the services restart that stop with those units.
func (l Local) addPostponed(ctx context.Context, n *host.Needs, p pkgmgr.Patch) (err error) {
	if n.Pending {
		return nil
	}
	n.Postponed, err = installer.Postponed(p)
	if err != nil || len(n.Postponed) == 0 {
		return err
	}
	all, err := l.listRunning(unit.WithSnapshot(ctx))
	for _, r := range all {
		if slices.ContainsFunc(r.vitalUnits(), func(name string) bool { return slices.Contains(n.Postponed, name) }) {
			n.Restart = n.WithDependents(append(n.Restart, r.name))
		}
	}
	return err
}

// addUnstopped sets n.Unstopped after a successful installation.
func (l Local) addUnstopped(ctx context.Context, n *host.Needs, p pkgmgr.Patch) error {
	refused := installer.RefusedStops(p)
	if len(refused) == 0 {
		return nil
	}
	all, err := l.listRunning(unit.WithSnapshot(ctx))
	for _, r := range all {
		if slices.ContainsFunc(r.vitalUnits(), func(name string) bool { return slices.Contains(refused, name) }) {
			n.Unstopped = append(n.Unstopped, r.name)
			n.Warnings = append(n.Warnings, "the installation went on although its stop of "+r.name+
				" was refused: check the service's data, and set stop-early in its manifest")
		}
	}
	return err
}

// RestartPostponed implements host.System. The units of the stopped services stay stopped.
func (l Local) RestartPostponed(ctx context.Context, run string) (host.Result, error) {
	_, unlock, err := l.lockPatch(ctx)
	if err != nil {
		return host.Result{}, err
	}
	defer unlock()
	p := l.patch(run)
	names, err := installer.Postponed(p)
	if err != nil {
		return host.Result{}, err
	}
	for _, name := range names {
		u := unit.Unit{Name: name, Timeout: RestartLimit}
		now, err := u.State(ctx)
		if err != nil {
			return host.Result{}, err
		}
		if now.Active && !now.RefusesRestart {
			if err := u.Restart(ctx); err != nil {
				return host.Result{Failure: err.Error()}, ctx.Err()
			}
		}
		if err := installer.SettlePostponed(p, name); err != nil {
			return host.Result{}, err
		}
	}
	return host.Result{}, nil
}
