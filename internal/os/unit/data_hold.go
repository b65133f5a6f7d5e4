package unit

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// DataHold keeps the units of one service from starting while its data may not fit their version. Release does not end
// it, so it outlasts a patch or a maintenance.
type DataHold struct{ Service string }

// dataOwner ends the name of a DataHold's owner. No service has a plus sign in its name.
const dataOwner = "+data"

func (h DataHold) owner() string { return h.Service + dataOwner }

// File returns the drop-in that holds a unit.
func (h DataHold) File(unit string) string { return holdFile(unit, h.owner()) }

// Has reports whether a unit is held. The name "*" stands for any unit.
func (h DataHold) Has(unit string) bool { return len(findHolds(unit, h.owner())) > 0 }

// HeldForData reports whether any service's DataHold has a unit.
func HeldForData(unit string) bool { return len(findHolds(unit, "*"+dataOwner)) > 0 }

// Place holds a unit, its companions and its idle dependents, and checks that systemd has loaded the hold. It stops
// nothing. The dependents need holds of their own, because systemd counts a held unit as a met requirement.
func (h DataHold) Place(ctx context.Context, u Unit, companions []Companion) error {
	names, err := u.IdleDependents(ctx)
	if err != nil {
		return fmt.Errorf("find the units that depend on %s: %w", u.Name, err)
	}
	for _, c := range companions {
		names = append(names, c.Name)
	}
	var missing []string
	for _, name := range append(names, u.Name) {
		if !h.Has(name) && !slices.Contains(missing, name) {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 && h.checkLoaded(ctx, u) == nil {
		return nil
	}
	if err := writeHolds(h.owner(), "until its data fits its version", missing); err != nil {
		return err
	}
	if err := Reload(ctx); err != nil {
		return err
	}
	return h.checkLoaded(ctx, u)
}

func (h DataHold) checkLoaded(ctx context.Context, u Unit) error {
	now, err := u.State(ctx)
	if err == nil && !slices.Contains(now.DropIns, h.File(u.Name)) {
		return fmt.Errorf("keep %s from starting: systemd has not loaded %s", u.Name, h.File(u.Name))
	}
	return err
}

// Lift lets a service's unit and some of its companions start. The unit may also be a companion of another service,
// whose hold on it ends too. A hold's condition names its own file, so Unload can follow after the start.
func (h DataHold) Lift(unit string, companions ...string) error {
	for _, name := range companions {
		if _, err := removeHolds(name, h.owner()); err != nil {
			return err
		}
	}
	_, err := removeHolds(unit, "*"+dataOwner)
	return err
}

// Unload makes systemd forget the holds that were lifted. It reloads nothing if systemd has none, as after a Place
// that has failed for lack of rights.
func (h DataHold) Unload(ctx context.Context, u Unit) error {
	now, err := u.State(ctx)
	if err != nil || !slices.Contains(now.DropIns, h.File(u.Name)) {
		return err
	}
	return Reload(ctx)
}

// Units returns the units that have a hold.
func (h DataHold) Units() (names []string) {
	for _, file := range findHolds("*", h.owner()) {
		names = append(names, strings.TrimSuffix(filepath.Base(filepath.Dir(file)), ".d"))
	}
	return names
}
