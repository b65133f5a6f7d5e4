package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model/manifest"
)

// This file holds, stops and starts a service for an offline migration. Unlike a switch, no step resumes by itself after
// a crash: only the cluster knows which version fits the data.

// OutageStep does the steps of host.Outages, apart from the check and the backup. A step that changes the host is not
// interrupted when ctx ends.
func OutageStep(ctx context.Context, l records.Local, name, image string, order host.OutageOrder) (host.Result, error) {
	s := l.Service(name)
	switch order.Step {
	case host.StepSurvey, host.StepLook:
		return observe(ctx, l, name, image, order)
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
	switch order.Step {
	case host.StepHold:
		return host.Result{Failure: host.ErrorText(hold(ctx, s, &v, image, order))}, nil
	case host.StepStop, host.StepRecall:
		return stopHeld(ctx, l, s, v, image, order)
	case host.StepStart:
		return start(ctx, l, s, v, image)
	}
	return host.Result{}, host.Refused("%.64q is not a step of an outage", order.Step)
}

// observe does the steps that leave the service as it is, and so need no lock.
func observe(ctx context.Context, l records.Local, name, image string, order host.OutageOrder) (host.Result, error) {
	s := l.Service(name)
	v, err := s.View()
	if err != nil {
		return host.Result{}, err
	}
	if err := checkOutage(s, v); err != nil {
		return host.Result{}, err
	}
	if order.Step == host.StepLook {
		result, err := look(ctx, s, v)
		if err == nil && result.Failure != "" && v.Stop.ID != "" {
			err = endStop(ctx, s, v.Stop.ID, result.Started)
		}
		return result, err
	}
	sv, err := surveyOutage(ctx, s, v, order.Services)
	if err != nil {
		return host.Result{}, err
	}
	ofCommands, err := commandFindings(ctx, s, v, image, l.Member)
	others := slices.DeleteFunc(sv.members.Held, func(name string) bool { return name == sv.members.Own })
	return host.Result{Findings: append(sv.findings, ofCommands...), Units: others}, err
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

// hold records the members, the companions and the image to go back to, and keeps the members from starting.
func hold(ctx context.Context, s records.Service, v *records.View, origin string, order host.OutageOrder) error {
	if origin == v.Current.Image || origin == v.Kept {
		v.Origin = origin
	}
	v.Stray = origin == ""
	isFirstStep := !v.Stopped && !s.DataHold().Has("*") && order.Step != host.StepRecall
	refusal := noteUnits(ctx, s, v, order)
	if refusal != nil && isFirstStep {
		v.Companions = nil // those of an earlier switch, which the start after a refusal must not revive
	}
	if err := disk.WriteJSON(s.File(records.StateFile), v.State); err != nil {
		return fmt.Errorf("record the hold of %s: %w", s.Name, err)
	}
	if refusal != nil {
		return refusal
	}
	if err := s.DataHold().Place(ctx, records.UnitOf(v.Current.Manifest), v.Members); err != nil {
		return err
	}
	if order.Step == host.StepHold { // the way back must not depend on it
		return unit.ExemptMigrations()
	}
	return nil
}

// noteUnits brings the records of the units in v up to date. It returns an error if the hold must not be placed.
func noteUnits(ctx context.Context, s records.Service, v *records.View, order host.OutageOrder) error {
	if err := noteStart(ctx, s, v); err != nil {
		return err
	}
	// The search loads every unit, which takes too long for the stop that follows the hold: the service is drained then.
	followsHold := order.Step == host.StepStop && s.Held(v.Adoption) && !v.Stopped && v.Members.Own != ""
	back := order.Step == host.StepRecall
	if !followsHold {
		sv, err := surveyOutage(ctx, s, *v, order.Services)
		if err != nil {
			return err
		}
		if err := sv.refusal(s.Name); err != nil && !back {
			return err
		}
		v.Members = sv.members.With(s.DataHold().Units())
	}
	surveyed := *v
	surveyed.Stopped = v.Stopped || s.DataHold().Has("*") // held companions no longer run, and must not be forgotten
	if err := noteCompanions(ctx, s, &surveyed, records.Intent{Back: back}); err != nil {
		return err
	}
	companions, err := records.UnitOf(v.Current.Manifest).AddRunning(ctx, surveyed.Companions, v.Members)
	if err != nil {
		return err
	}
	v.Companions = companions
	v.Boot = records.BootID()
	return nil
}

// try starts a service once, with only the units that it needs. It may convert its data for hours, so the switch lock
// is free during the start, and an operator's rollback can stop it.
func try(ctx context.Context, l records.Local, name, image string) (host.Result, error) {
	s := l.Service(name)
	_, v, unlock, err := awaitSwitch(ctx, s)
	if err != nil {
		return host.Result{}, err
	}
	w, failure, err := release(context.WithoutCancel(ctx), l, s, v, image)
	u := unit.Unit{Name: v.Unit, Timeout: w.to.Manifest.StartLimit()}
	if err == nil && failure == nil {
		failure = s.DataHold().BeginTry(context.WithoutCancel(ctx), records.UnitOf(w.to.Manifest), v.Members)
	}
	unlock()
	if err != nil || failure != nil {
		return host.Result{Failure: host.ErrorText(failure)}, err
	}
	var needed []unit.Companion
	for _, c := range v.Companions {
		if c.Trigger || c.Early {
			needed = append(needed, c)
		}
	}
	// A stop that comes in between has placed the hold again, so this start then fails.
	failure = u.Try(ctx, needed)
	return host.Result{Failure: host.ErrorText(failure)}, ctx.Err()
}

// start ends the hold, and starts a service with its companions.
func start(ctx context.Context, l records.Local, s records.Service, v records.View, image string) (host.Result, error) {
	w, failure, err := release(ctx, l, s, v, image)
	if err != nil || failure != nil {
		return host.Result{Failure: host.ErrorText(failure)}, err
	}
	// If only the reload has failed, the service can still start.
	endErr := s.DataHold().End(ctx, records.UnitOf(w.to.Manifest), v.Members)
	// Another service of the package starts in its own step, from its own new tree.
	w.companions = slices.DeleteFunc(w.companions, func(c unit.Companion) bool { return unit.HeldForData(c.Name) })
	if failure = w.startUnit(ctx, w.to.Manifest); failure == nil {
		DropLeftovers(s, v.Paths)
	}
	return host.Result{Failure: host.ErrorText(errors.Join(endErr, failure))}, nil
}

// release points the link "current" at an image, and records the start before anything can make it.
func release(ctx context.Context, l records.Local, s records.Service, v records.View,
	image string) (w switcher, failure, err error) {
	if err := checkOutage(s, v); err != nil {
		return w, nil, err
	}
	w = switcher{Service: s, from: v.Current, companions: v.Companions, back: image == v.Origin}
	w.descends = w.back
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
	v.Stop = records.Stop{Ended: "Theseus has started it"}
	v.Failure, v.Killed = "", ""
	if err := disk.WriteJSON(s.File(records.StateFile), v.State); err != nil {
		return w, nil, fmt.Errorf("record the start of %s: %w", s.Name, err)
	}
	return w, nil, nil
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
