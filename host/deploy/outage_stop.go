package deploy

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/natural"
)

// This file stops a service for an outage, and observes that it stays stopped.

// stopHeld holds and stops a service, waits until no process is left, and identifies the stop.
func stopHeld(ctx context.Context, l records.Local, s records.Service, v records.View, origin string,
	order host.OutageOrder) (host.Result, error) {
	if err := hold(ctx, s, &v, origin, order); err != nil {
		return host.Result{Failure: err.Error()}, nil
	}
	w, err := recordStop(l, s, &v, order.Step == host.StepRecall)
	if err != nil {
		return host.Result{}, err
	}
	var now sighting
	result := w.stopOnly(ctx, func(ctx context.Context) (err error) {
		now, err = w.stopMembers(ctx, v.Members)
		return err
	})
	if result.Failure != "" {
		return result, nil
	}
	if result.Started = started(s, v, now); result.Started != "" {
		v.Stop = records.Stop{ID: rand.Text(), Boot: records.BootID(), Standstill: s.DataHold().Standstill(now.Sighting)}
		if err := disk.WriteJSON(s.File(records.StateFile), v.State); err != nil {
			return host.Result{}, fmt.Errorf("record the stop of %s: %w", s.Name, err)
		}
	}
	result.Stop = v.Stop.ID
	return result, nil
}

// stopMembers stops all units of a service, and waits until no process is left. It kills no process that a unit's
// KillMode= has spared, since that may be a job which must end by itself.
func (w switcher) stopMembers(ctx context.Context, m unit.Members) (now sighting, err error) {
	u := records.UnitOf(w.from.Manifest)
	late := time.Now().Add(u.Timeout)
	if err := u.StopTriggers(ctx, m); err != nil {
		return now, err
	}
	if err := w.stop(ctx); err != nil && !errors.Is(err, unit.ErrOutlived) {
		return now, err
	}
	if err := u.StopRest(ctx, m); err != nil {
		return now, err
	}
	if now, err = w.awaitStopped(ctx, m, late); err != nil {
		return now, err
	}
	if w.back && len(now.Busy) > 0 {
		for _, name := range now.Busy {
			unit.Unit{Name: name, Timeout: u.Timeout}.Kill(ctx) // the next look shows whether the kill worked
		}
		if now, err = w.awaitStopped(ctx, m, time.Now().Add(u.Timeout)); err != nil {
			return now, err
		}
	}
	if left := append(now.running(), now.Triggers...); len(left) > 0 {
		return now, fmt.Errorf("%s has not stopped within %v, and Theseus does not kill what is left: %s; "+
			"wait for the end of that work, or end it, and try again", w.Name, u.Timeout, natural.List(left, maxNamed))
	}
	return now, nil
}

// awaitStopped returns the first sighting of a stopped service, or the last one before a time.
func (w switcher) awaitStopped(ctx context.Context, m unit.Members, late time.Time) (sighting, error) {
	for began := time.Now(); ; time.Sleep(min(time.Since(began)/8+time.Millisecond, 200*time.Millisecond)) {
		now, err := sight(ctx, w.Service, w.from, m)
		stopped := len(now.running()) == 0 && len(now.Triggers) == 0
		if err != nil || stopped || time.Now().After(late) {
			return now, err
		}
	}
}

// look is host.StepLook.
func look(ctx context.Context, s records.Service, v records.View) (result host.Result, err error) {
	if !s.DataHold().Has("*") || v.Members.Own == "" { // the members of an earlier outage may have changed
		if v.Members, err = records.UnitOf(v.Current.Manifest).Dependents(ctx); err != nil {
			return result, err
		}
	}
	now, err := sight(ctx, s, v.Current, v.Members)
	if err != nil {
		return result, err
	}
	if running := now.running(); len(running) > 0 {
		result.Failure = "still running: " + natural.List(running, maxNamed)
	}
	if result.Started = started(s, v, now); result.Started == "" {
		result.Stop = v.Stop.ID
	}
	return result, nil
}

// endStop records that a look has seen a process. One outside the units leaves no trace once it has ended.
func endStop(ctx context.Context, s records.Service, id, why string) error {
	_, v, unlock, err := awaitSwitch(ctx, s)
	if err != nil {
		return err
	}
	defer unlock()
	if v.Stop.ID != id {
		return nil
	}
	v.Stop = records.Stop{Ended: why}
	return disk.WriteJSON(s.File(records.StateFile), v.State)
}

// maxNamed is how many processes a failure names.
const maxNamed = 5

// sighting is the state of a service's units and of its processes outside them.
type sighting struct {
	unit.Sighting
	strays []int
}

func sight(ctx context.Context, s records.Service, current records.Tree, m unit.Members) (now sighting, err error) {
	now.Sighting, err = s.DataHold().Sight(ctx, m)
	now.strays = strays(codeFinder{instance.NewProver(s, current)}, m)
	return now, err
}

// running names the processes of a service, and its units that are about to have one.
func (now sighting) running() (found []string) {
	for _, name := range slices.Sorted(maps.Keys(now.Processes)) {
		for _, pid := range now.Processes[name] {
			found = append(found, describeProcess(pid, name))
		}
	}
	for _, pid := range now.strays {
		found = append(found, describeProcess(pid, ""))
	}
	for _, name := range now.Busy {
		if len(now.Processes[name]) == 0 {
			found = append(found, name)
		}
	}
	return found
}

// started says why something of the service may have been started since its recorded stop, or returns "".
func started(s records.Service, v records.View, now sighting) string {
	switch {
	case v.Stop.Ended != "":
		return v.Stop.Ended
	case v.Stop.ID == "":
		return "the host has no record of its stop"
	case v.Stop.Boot != records.BootID():
		return "the host has rebooted"
	}
	if why := s.DataHold().Disturbance(v.Stop.Standstill, v.Members, now.Sighting); why != "" {
		return why
	}
	if running := now.running(); len(running) > 0 {
		return running[0] + " has run"
	}
	return ""
}

// noteStart ends the recorded stop in v if something may have been started. It must come before a hold is renewed or
// a process is stopped, which would remove the evidence.
func noteStart(ctx context.Context, s records.Service, v *records.View) error {
	if v.Stop.ID == "" {
		return nil
	}
	now, err := sight(ctx, s, v.Current, v.Members)
	if err != nil {
		return err
	}
	if why := started(s, *v, now); why != "" {
		v.Stop = records.Stop{Ended: why}
	}
	return nil
}
