package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/service/instance"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/records"
)

// This file holds, stops and starts a service for an offline migration. Unlike a switch, no step resumes by itself after
// a crash: only the cluster knows which version fits the data.

// OutageStep does the steps of host.Outages, apart from the check. It is not interrupted when ctx ends.
func OutageStep(ctx context.Context, l records.Local, name, image string, step host.OutageStep) (host.Result, error) {
	s := l.Service(name)
	switch step {
	case host.StepSurvey:
		return host.Result{}, nil
	case host.StepLook:
		return look(ctx, s)
	case host.StepTry:
		return try(ctx, l, name, image)
	}
	_, v, unlock, err := awaitSwitch(ctx, s)
	if err != nil {
		return host.Result{}, err
	}
	defer unlock()
	if err := checkOutage(s, v); err != nil {
		return host.Result{}, err
	}
	ctx = context.WithoutCancel(ctx)
	switch step {
	case host.StepHold:
		return host.Result{Failure: host.ErrorText(hold(ctx, s, &v, image, false))}, nil
	case host.StepStop, host.StepRecall:
		return stopHeld(ctx, l, s, v, image, step == host.StepRecall)
	case host.StepStart:
		return start(ctx, l, s, v, image)
	}
	return host.Result{}, host.Refused("%.64q is not a step of an outage", step)
}

func checkOutage(s records.Service, v records.View) error {
	if v.Unit == "" || v.Current.Registered {
		return host.Refused("%s was not adopted with a unit, so it cannot be kept stopped", s.Name)
	}
	if v.Intent != nil {
		return unfinishedSwitch(s.Name)
	}
	return nil
}

// hold records the companions and the image to go back to, and keeps the units from starting.
func hold(ctx context.Context, s records.Service, v *records.View, origin string, back bool) error {
	if origin == v.Current.Image || origin == v.Kept {
		v.Origin = origin
	}
	surveyed := *v
	surveyed.Stopped = v.Stopped || s.DataHold().Has("*") // held companions no longer run, and must not be forgotten
	if err := noteCompanions(ctx, s, &surveyed, records.Intent{Back: back}); err != nil {
		return err
	}
	v.Companions = surveyed.Companions
	v.Boot = records.BootID()
	if err := disk.WriteJSON(s.File(records.StateFile), v.State); err != nil {
		return fmt.Errorf("record the hold of %s: %w", s.Name, err)
	}
	return s.DataHold().Place(ctx, records.UnitOf(v.Current.Manifest), v.Companions)
}

// try starts a service with only the units that trigger it. It may convert its data for hours, so the switch lock is
// free during the start, and an operator's rollback can stop it.
func try(ctx context.Context, l records.Local, name, image string) (host.Result, error) {
	s := l.Service(name)
	_, v, unlock, err := awaitSwitch(ctx, s)
	if err != nil {
		return host.Result{}, err
	}
	var triggers []unit.Companion
	var names []string
	for _, c := range v.Companions {
		if c.Trigger {
			triggers = append(triggers, c)
			names = append(names, c.Name)
		}
	}
	w, failure, err := release(context.WithoutCancel(ctx), l, s, v, image, names)
	unlock()
	if err != nil || failure != nil {
		return host.Result{Failure: host.ErrorText(failure)}, err
	}
	// A stop that comes in between has placed the hold again, so this start then fails.
	u := unit.Unit{Name: v.Unit, Timeout: w.to.Manifest.StartLimit()}
	failure = u.Start(ctx, triggers)
	return host.Result{Failure: host.ErrorText(failure)}, ctx.Err()
}

// start ends the hold, and starts a service with its companions.
func start(ctx context.Context, l records.Local, s records.Service, v records.View, image string) (host.Result, error) {
	w, failure, err := release(ctx, l, s, v, image, []string{"*"})
	if err != nil || failure != nil {
		return host.Result{Failure: host.ErrorText(failure)}, err
	}
	// Another service of the package starts in its own step, from its own new tree.
	w.companions = slices.DeleteFunc(w.companions, func(c unit.Companion) bool { return unit.HeldForData(c.Name) })
	if failure = w.startUnit(ctx, w.to.Manifest); failure == nil {
		DropLeftovers(s, v.Paths)
	}
	reloadErr := s.DataHold().Unload(ctx, records.UnitOf(w.to.Manifest))
	return host.Result{Failure: host.ErrorText(errors.Join(failure, reloadErr))}, nil
}

// release points the link "current" at an image, and lets the service and the named companions start.
func release(ctx context.Context, l records.Local, s records.Service, v records.View, image string,
	companions []string) (w switcher, failure, err error) {
	if err := checkOutage(s, v); err != nil {
		return w, nil, err
	}
	w = switcher{Service: s, from: v.Current, companions: v.Companions, back: image == v.Origin}
	if w.back {
		w.to, err = s.Tree(image)
	} else {
		w.to, err = s.Reachable(v, image)
	}
	if err != nil {
		return w, nil, err
	}
	if w.Runner, err = instance.NewRunner(s, v.RunAs, l.Member); err != nil {
		return w, nil, err
	}
	if failure = w.relink(ctx, &v.State); failure != nil {
		return w, failure, nil
	}
	v.Began, v.Boot = time.Now(), records.BootID()
	v.Stopped = false
	v.Stop = nil
	v.Failure, v.Killed = "", ""
	if err := disk.WriteJSON(s.File(records.StateFile), v.State); err != nil {
		return w, nil, fmt.Errorf("record the start of %s: %w", s.Name, err)
	}
	return w, s.DataHold().Lift(v.Unit, companions...), nil
}

// relink changes the link "current" of a held service. At every point, the state keeps the tree that a rollback needs.
func (w switcher) relink(ctx context.Context, st *records.State) error {
	if w.from.Image != w.to.Image {
		if err := w.stopUnit(ctx, w.newer()); err != nil { // root may have deleted the hold, and started it
			return err
		}
		if err := w.leaveTree(ctx, st); err != nil {
			return err
		}
		if err := w.SetCurrent(w.to.Image); err != nil {
			return fmt.Errorf("switch the link to the other version: %w", err)
		}
	}
	if w.back && (w.from.Image != w.to.Image || st.Kept == w.to.Image) {
		st.Kept = ""
		st.Superseded = slices.DeleteFunc(st.Superseded, func(image string) bool { return image == w.to.Image })
	}
	return w.reloadShippedUnit(ctx)
}

// leaveTree runs before-rollback on the way back, and otherwise keeps the present tree for a rollback.
func (w switcher) leaveTree(ctx context.Context, st *records.State) error {
	if w.back {
		return w.Run(ctx, w.from.Manifest, manifest.BeforeRollback).Err()
	}
	*st = st.Keeping(w.from.Image)
	return disk.WriteJSON(w.File(records.StateFile), *st)
}
