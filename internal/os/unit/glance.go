package unit

import (
	"context"
	"slices"
	"time"
)

// This file answers the frequent questions from single properties.

// Glance is State for a probe. For a service that runs undisturbed, it sets only Active and Invocation.
func (u Unit) Glance(ctx context.Context) (State, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	p, err := b.single(ctx, u.Name, ofUnit, "InvocationID", "Job", "ActiveState")
	if err != nil {
		return State{}, err
	}
	service, err := b.single(ctx, u.Name, ofService, "NRestarts") // after the ID, so that a death never looks like a plain restart
	if err != nil || !p.active() || p.hasJob() || service.restarts() > 0 {
		return u.State(ctx)
	}
	if system, err := b.systemState(ctx); err != nil || system == "stopping" {
		return u.State(ctx)
	}
	return State{Active: true, Invocation: p.invocation()}, nil
}

// Busy reports whether the unit runs, is about to, or is still stopping.
func (u Unit) Busy(ctx context.Context) (bool, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	p, err := b.single(ctx, u.Name, ofUnit, "Job", "ActiveState")
	if err != nil {
		return false, err
	}
	return p.hasJob() || !p.stopped(), nil
}

// HostChanges reports whether the host is starting or shutting down.
func HostChanges(ctx context.Context) (bool, error) {
	ctx, b, end := Unit{Timeout: time.Minute}.session(ctx)
	defer end()
	system, err := b.systemState(ctx)
	return slices.Contains([]string{"initializing", "starting", "stopping"}, system), err
}
