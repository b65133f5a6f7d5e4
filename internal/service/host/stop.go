package host

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/service/host/unit"
	"github.com/theseusd/theseus/model"
)

// This file stops a service for the turn or the maintenance of its host, and starts it again.

// Stop implements System. It is not interrupted when ctx ends.
func (l Local) Stop(ctx context.Context, name string) (Result, error) {
	s := l.service(name)
	_, v, unlock, err := s.awaitSwitch(ctx)
	if err != nil {
		return Result{}, err
	}
	defer unlock()
	if v.Intent != nil {
		return Result{}, model.Problemf(model.Conflict, "an interrupted restart of %s is not finished yet", name)
	}
	r, err := s.runner(v.RunAs, l.config.Member)
	if err != nil {
		return Result{}, err
	}
	if err := s.noteCompanions(ctx, &v, intent{}); err != nil {
		return Result{Failure: err.Error()}, nil
	}
	w := switcher{service: s, runner: r, from: v.current, to: v.current, companions: v.Companions, mayBeDown: v.Stopped}
	v.Stopped, v.Began, v.Boot = true, time.Now(), bootID()
	if err := writeJSON(s.file(stateFile), v.state); err != nil {
		return Result{}, fmt.Errorf("record the stop of %s, which was not stopped: %w", name, err)
	}
	return w.stopOnly(context.WithoutCancel(ctx)), nil
}

func (w switcher) stopOnly(ctx context.Context) Result {
	killedBefore, answersElsewhere := w.killed(ctx), w.timeHealthy(ctx)
	if err := w.stop(ctx); err != nil {
		return Result{Failure: err.Error()}
	}
	if answersElsewhere() {
		return Result{Failure: fmt.Sprintf("the healthy command succeeds while %s is stopped, so it does not check this unit's instance: correct that command or %s", w.to.Manifest.Unit, w.envFile())}
	}
	if killedBefore != "" { // the service was killed by an earlier stop or a crash, not by this stop
		return Result{}
	}
	return Result{Killed: w.killed(ctx)}
}

// Hold implements System. It also holds the service's companions, which would start it or fail without it.
func (l Local) Hold(ctx context.Context, name string) error {
	_, v, unlock, err := l.service(name).awaitSwitch(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	if !v.Stopped {
		return refused("%s was not stopped by Theseus", name)
	}
	if v.Unit == "" {
		return refused("it has no unit")
	}
	units := []string{v.Unit}
	for _, c := range v.Companions {
		units = append(units, c.Name)
	}
	if err := unit.Hold(ctx, name, units...); err != nil {
		return refused("%v", err) // a read-only /etc must not prevent a maintenance
	}
	return nil
}

// releaseHolds lets the units start again that Hold or a recipe's drain has held for a service.
func (s service) releaseHolds(ctx context.Context) error {
	if s.root != "" {
		return nil
	}
	return errors.Join(unit.Release(ctx, s.name), unit.Release(ctx, s.name+".drain"))
}

// Start implements System. It starts only a service that Stop has stopped, and not during a patch's installation.
func (l Local) Start(ctx context.Context, name string) (Result, error) {
	s := l.service(name)
	_, v, unlock, err := s.awaitSwitch(ctx)
	if err != nil {
		return Result{}, err
	}
	defer unlock()
	if !v.Stopped {
		return Result{}, nil
	}
	if installing, err := l.installing(ctx); err != nil {
		return Result{}, err
	} else if installing {
		return Result{}, errInstalling
	}
	r, err := s.runner(v.RunAs, l.config.Member)
	if err != nil {
		return Result{}, err
	}
	if v.Unit != "" { // an update may have removed a unit that was stopped with the service
		if v.Companions, err = unitOf(v.current.Manifest).Again(ctx, nil, v.Companions, v.Boot != bootID()); err != nil {
			return Result{}, err
		}
	}
	w := switcher{service: s, runner: r, from: v.current, to: v.current, companions: v.Companions}
	if err := w.reloadChangedUnit(ctx, v.Began); err != nil {
		return Result{}, err
	}
	v.Began, v.Boot = time.Now(), bootID()
	failure := w.start(context.WithoutCancel(ctx), v.current.Manifest)
	v.Stopped = false
	return Result{Failure: textOf(failure)}, writeJSON(s.file(stateFile), v.state)
}

// probeStopped returns a fixed probe result for a service that Stop has stopped. The probe commands are not
// run, because they would only time out.
func (v view) probeStopped(ctx context.Context) (p Probe, stopped bool) {
	if !v.Stopped || v.Unit == "" {
		return p, false
	}
	now, err := unit.Unit{Name: v.Unit, Timeout: systemdLimit}.State(ctx)
	return Probe{Image: v.current.Image, Reason: "Theseus has stopped it for a patch, reboot or maintenance of its host", Starting: true}, err == nil && now.Down
}
