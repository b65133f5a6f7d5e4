package deploy

import (
	"context"
	"fmt"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
)

// This file stops a service for the turn or the maintenance of its host, and starts it again.

// Stop implements host.System. It is not interrupted when ctx ends.
func Stop(ctx context.Context, l records.Local, name string) (host.Result, error) {
	s := l.Service(name)
	_, v, unlock, err := awaitSwitch(ctx, s)
	if err != nil {
		return host.Result{}, err
	}
	defer unlock()
	if v.Intent != nil {
		return host.Result{}, unfinishedSwitch(name)
	}
	back := l.Root == "" && undoIsDue()
	if err := noteCompanions(ctx, s, &v, records.Intent{Back: back}); err != nil {
		return host.Result{Failure: err.Error()}, nil
	}
	w, err := recordStop(l, s, &v, back)
	if err != nil {
		return host.Result{}, err
	}
	return w.stopOnly(context.WithoutCancel(ctx), w.stop), nil
}

func unfinishedSwitch(name string) error {
	return model.Problemf(model.Conflict, "an interrupted restart of %s is not finished yet", name)
}

// recordStop records that a service is about to be stopped. back is as in a switch. The caller holds the switch lock.
func recordStop(l records.Local, s records.Service, v *records.View, back bool) (switcher, error) {
	r, err := instance.NewRunner(s, v.RunAs, l.Member)
	if err != nil {
		return switcher{}, err
	}
	w := switcher{Service: s, Runner: r, from: v.Current, to: v.Current, companions: v.Companions,
		mayBeDown: v.Stopped || back, back: back}
	v.Stopped, v.Began, v.Boot = true, time.Now(), records.BootID()
	if err := disk.WriteJSON(s.File(records.StateFile), v.State); err != nil {
		return w, fmt.Errorf("record the stop of %s, which was not stopped: %w", s.Name, err)
	}
	return w, nil
}

// undoIsDue reports whether the undo of a failed turn is about to reinstall. As in a rollback, neither a unit that the
// update has broken nor a stop that hangs may prevent that.
func undoIsDue() bool {
	p := pkgmgr.Patch{Dir: system.PatchDir + "/current" + host.UndoSuffix}
	k, err := undo.ResolvedFrom(p)
	staying := 0
	for _, s := range k.Stays() {
		staying += len(s.Packages)
	}
	return err == nil && staying < len(k.Packages) && !p.Begun()
}

// stopOnly calls stop, and judges its outcome.
func (w switcher) stopOnly(ctx context.Context, stop func(context.Context) error) host.Result {
	killedBefore, answersElsewhere := w.killed(ctx), w.timeHealthy(ctx)
	if err := stop(ctx); err != nil {
		return host.Result{Failure: err.Error()}
	}
	if answersElsewhere() {
		return host.Result{Failure: fmt.Sprintf("the healthy command succeeds while %s is stopped, so it does not check this unit's instance: correct that command or %s", w.to.Manifest.Unit, w.EnvFile())}
	}
	if killedBefore != "" { // the service was killed by an earlier stop or a crash, not by this stop
		return host.Result{}
	}
	return host.Result{Killed: w.killed(ctx)}
}

// Hold implements host.System. It also holds the service's companions, which would start it or fail without it.
func Hold(ctx context.Context, l records.Local, name string) error {
	_, v, unlock, err := awaitSwitch(ctx, l.Service(name))
	if err != nil {
		return err
	}
	defer unlock()
	if !v.Stopped {
		return host.Refused("%s was not stopped by Theseus", name)
	}
	if v.Unit == "" {
		return host.Refused("it has no unit")
	}
	units := []string{v.Unit}
	for _, c := range v.Companions {
		units = append(units, c.Name)
	}
	if err := unit.Hold(ctx, name, units...); err != nil {
		return host.Refused("%v", err) // a read-only /etc must not prevent a maintenance
	}
	return nil
}

// Start implements host.System. It starts only a service that Stop has stopped, and not during a patch's installation.
// A service that an outage holds stays stopped.
func Start(ctx context.Context, l records.Local, name string) (host.Result, error) {
	s := l.Service(name)
	_, v, unlock, err := awaitSwitch(ctx, s)
	if err != nil {
		return host.Result{}, err
	}
	defer unlock()
	if s.Held(v.Adoption) { // the hold of a maintenance must not outlast it
		return host.Result{}, unit.Release(ctx, name)
	}
	if !v.Stopped {
		return host.Result{}, nil
	}
	if installing, err := installer.Running(ctx, l.Root); err != nil {
		return host.Result{}, err
	} else if installing {
		return host.Result{}, installer.ErrRunning
	}
	r, err := instance.NewRunner(s, v.RunAs, l.Member)
	if err != nil {
		return host.Result{}, err
	}
	if v.Unit != "" { // an update may have removed a unit that was stopped with the service
		if v.Companions, err = records.UnitOf(v.Current.Manifest).Again(ctx, nil, v.Companions, v.Boot != records.BootID()); err != nil {
			return host.Result{}, err
		}
	}
	w := switcher{Service: s, Runner: r, from: v.Current, to: v.Current, companions: v.Companions}
	if err := w.reloadChangedUnit(ctx, v.Began); err != nil {
		return host.Result{}, err
	}
	v.Began, v.Boot = time.Now(), records.BootID()
	failure := w.start(context.WithoutCancel(ctx), v.Current.Manifest)
	v.Stopped = false
	return host.Result{Failure: host.ErrorText(failure)}, disk.WriteJSON(s.File(records.StateFile), v.State)
}
