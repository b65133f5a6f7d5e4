package deploy

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/service/records"
)

// This file stops a service for an outage, and observes that it stays stopped.

// stopHeld holds and stops a service, waits until no process is left, and identifies the stop.
func stopHeld(ctx context.Context, l records.Local, s records.Service, v records.View, origin string,
	back bool) (host.Result, error) {
	if err := hold(ctx, s, &v, origin, back); err != nil {
		return host.Result{Failure: err.Error()}, nil
	}
	late := time.Now().Add(v.Current.Manifest.Timeout)
	result, err := stop(ctx, l, s, v, back)
	if err != nil || result.Failure != "" {
		return result, err
	}
	if v, err = s.View(); err != nil {
		return host.Result{}, err
	}
	now, err := sight(ctx, s, v)
	for err == nil && running(now) != "" && time.Now().Before(late) {
		time.Sleep(20 * time.Millisecond)
		now, err = sight(ctx, s, v)
	}
	if err != nil {
		return host.Result{}, err
	}
	if result.Failure = running(now); result.Failure != "" {
		return result, nil
	}
	if result.Started = started(s, v, now); result.Started != "" {
		v.Stop = &records.Stop{ID: rand.Text(), Boot: records.BootID()}
		v.Stop.Standstill = s.DataHold().Standstill(s.DataHold().Units(), now)
		if err := disk.WriteJSON(s.File(records.StateFile), v.State); err != nil {
			return host.Result{}, fmt.Errorf("record the stop of %s: %w", s.Name, err)
		}
	}
	result.Stop = v.Stop.ID
	return result, nil
}

// look is host.StepLook. It takes no lock, since it changes nothing.
func look(ctx context.Context, s records.Service) (host.Result, error) {
	v, err := s.View()
	if err != nil {
		return host.Result{}, err
	}
	if err := checkOutage(s, v); err != nil {
		return host.Result{}, err
	}
	now, err := sight(ctx, s, v)
	if err != nil {
		return host.Result{}, err
	}
	result := host.Result{Failure: running(now), Started: started(s, v, now)}
	if result.Failure == "" && result.Started == "" {
		result.Stop = v.Stop.ID
	}
	return result, nil
}

func sight(ctx context.Context, s records.Service, v records.View) (unit.Sighting, error) {
	return unit.Sight(ctx, append(s.DataHold().Units(), v.Unit))
}

// running names the processes of a service, or returns "" if it has none.
func running(now unit.Sighting) string {
	var found []string
	for _, name := range slices.Sorted(maps.Keys(now.Processes)) {
		for _, pid := range now.Processes[name] {
			found = append(found, fmt.Sprintf("%s (%d) in %s", proc.Name(pid), pid, name))
		}
	}
	if len(found) == 0 {
		return ""
	}
	return "processes of the service still run: " + strings.Join(found, ", ")
}

// started says why something of the service may have been started since its recorded stop, or returns "".
func started(s records.Service, v records.View, now unit.Sighting) string {
	switch {
	case v.Stop == nil:
		return "the host has no record of a stop since the last start"
	case v.Stop.Boot != records.BootID():
		return "the host has rebooted"
	}
	return s.DataHold().Disturbance(v.Stop.Standstill, now)
}
