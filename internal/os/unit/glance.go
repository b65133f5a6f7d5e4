package unit

import (
	"context"
	"fmt"
	"slices"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
)

// This file answers the frequent questions from single properties.

// Glance is State for a probe. For a service that runs undisturbed, it sets only Active, Invocation, Program, Args and
// Processes.
func (u Unit) Glance(ctx context.Context) (State, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	p, err := b.single(ctx, u.Name, ofUnit, "InvocationID", "Job", "ActiveState")
	if err != nil {
		return State{}, err
	}
	// NRestarts comes after the ID, so that a death never looks like a plain restart.
	service, err := b.single(ctx, u.Name, ofService, "NRestarts", "ExecStart", "MainPID", "ControlGroup")
	if err != nil || !p.active() || p.hasJob() || service.restarts() > 0 {
		return u.State(ctx)
	}
	if system, err := b.systemState(ctx); err != nil || system == "stopping" {
		return u.State(ctx)
	}
	return State{Active: true, Invocation: p.invocation(),
		Program: service.program(), Args: service.args(), Processes: service.processes()}, nil
}

// Busy reports whether the unit runs, is about to, or is still stopping. It asks for no property: systemd would try to load
// a transient unit that has ended, and log an error each time.
func (u Unit) Busy(ctx context.Context) (bool, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	var loaded []systemd.UnitStatus
	err := b.call(ctx, func(c *systemd.Conn) (err error) {
		loaded, err = c.ListUnitsByPatternsContext(ctx, []string{}, []string{u.Name})
		return err
	})
	if err != nil {
		return false, fmt.Errorf("query systemd for %s: %w", u.Name, err)
	}
	return slices.ContainsFunc(loaded, func(s systemd.UnitStatus) bool {
		stopped := s.ActiveState == "inactive" || s.ActiveState == "failed"
		return s.JobId != 0 || !stopped
	}), nil
}

// HostChanges reports whether the host is starting or shutting down.
func HostChanges(ctx context.Context) (bool, error) {
	ctx, b, end := Unit{Timeout: time.Minute}.session(ctx)
	defer end()
	system, err := b.systemState(ctx)
	return slices.Contains([]string{"initializing", "starting", "stopping"}, system), err
}
