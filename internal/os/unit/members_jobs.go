package unit

import (
	"context"
	"fmt"
	"slices"

	systemd "github.com/coreos/go-systemd/v22/dbus"

	"github.com/theseusd/theseus/internal/lists"
)

// This file stops the members of a service that the stop of its own unit leaves running.

// StopTriggers stops the sockets, timers and path units of the other members. A trigger whose unit is held would
// reach its trigger limit, and fail. It does not wait.
func (u Unit) StopTriggers(ctx context.Context, m Members) error {
	return u.stopMembers(ctx, m, func(p properties) bool {
		return p.is("socket", "timer", "path") && !slices.Contains(m.Needed, p.name())
	})
}

// StopRest stops all members that still run. It does not wait.
func (u Unit) StopRest(ctx context.Context, m Members) error {
	return u.stopMembers(ctx, m, func(properties) bool { return true })
}

func (u Unit) stopMembers(ctx context.Context, m Members, wanted func(properties) bool) error {
	ctx, b, end := u.session(ctx)
	defer end()
	running, err := b.running(ctx, m.withoutOwn())
	if err != nil {
		return err
	}
	for _, p := range running {
		// A unit that refuses the request may still stop with another one. If not, the wait for it names it.
		if !wanted(p) || p.flag("RefuseManualStop") {
			continue
		}
		err := b.call(ctx, func(c *systemd.Conn) error {
			_, err := c.StopUnitContext(ctx, p.name(), "replace", nil)
			return err
		})
		if err != nil {
			return fmt.Errorf("the stop of %s failed: %w", p.name(), err)
		}
	}
	return nil
}

func (m Members) withoutOwn() Members {
	m.Held = lists.Without(m.Held, func(name string) bool { return name == m.Own })
	return m
}
