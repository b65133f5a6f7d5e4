package unit

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"
)

// properties are those of one unit, as org.freedesktop.systemd1(5) lists them. A property that
// the unit's type or this systemd lacks has its zero value.
type properties map[string]any

func (b *bus) properties(ctx context.Context, name string) (p properties, err error) {
	known := snapshotIn(ctx)
	if p = known.unit(name); p != nil {
		return p, nil
	}
	err = b.call(ctx, func(*systemd.Conn) (err error) {
		p, err = b.getAll(ctx, name)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("query systemd for %s: %w", name, err)
	}
	known.add(name, p)
	return p, nil
}

// getAll is the library's GetAllPropertiesContext without its copy by reflection, which takes half as long as the decoding.
func (b *bus) getAll(ctx context.Context, name string) (properties, error) {
	path := dbus.ObjectPath("/org/freedesktop/systemd1/unit/" + systemd.PathBusEscape(name))
	call := b.raw.Object("org.freedesktop.systemd1", path).CallWithContext(ctx, "org.freedesktop.DBus.Properties.GetAll", 0, "")
	if call.Err != nil {
		return nil, call.Err
	}
	all := field[map[string]dbus.Variant](call.Body, 0)
	p := make(properties, len(all))
	for key, variant := range all {
		p[key] = variant.Value()
	}
	return p, nil
}

// Interfaces of a unit.
const ofUnit, ofService = "Unit", "Service"

// single asks for some properties of one interface in their order, which costs systemd much less than returning all.
func (b *bus) single(ctx context.Context, name, of string, keys ...string) (properties, error) {
	p := properties{}
	for _, key := range keys {
		err := b.call(ctx, func(c *systemd.Conn) error {
			property, err := c.GetUnitTypePropertyContext(ctx, name, of, key)
			if err == nil {
				p[key] = property.Value.Value()
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("query systemd for %s: %w", name, err)
		}
	}
	return p, nil
}

func get[T any](p properties, name string) T {
	value, _ := p[name].(T)
	return value
}

// field returns one field of a D-Bus structure.
func field[T any](structure []any, i int) (value T) {
	if i < len(structure) {
		value, _ = structure[i].(T)
	}
	return value
}

func (p properties) text(name string) string  { return get[string](p, name) }
func (p properties) flag(name string) bool    { return get[bool](p, name) }
func (p properties) rows(name string) [][]any { return get[[][]any](p, name) }

// units returns the units that any of the dependencies name.
func (p properties) units(dependencies ...string) (names []string) {
	for _, d := range dependencies {
		names = append(names, get[[]string](p, d)...)
	}
	return names
}

func (p properties) name() string { return p.text("Id") }

func (p properties) is(types ...string) bool {
	return slices.ContainsFunc(types, func(t string) bool { return strings.HasSuffix(p.name(), "."+t) })
}

func (p properties) in(states ...string) bool { return slices.Contains(states, p.text("ActiveState")) }

func (p properties) active() bool  { return p.in("active", "reloading", "refreshing") }
func (p properties) stopped() bool { return p.in("inactive", "failed") }
func (p properties) hasJob() bool  { return field[uint32](get[[]any](p, "Job"), 0) != 0 }

func (p properties) restarts() int { return int(get[uint32](p, "NRestarts")) }

func (p properties) invocation() string { return fmt.Sprintf("%x", get[[]byte](p, "InvocationID")) }

func (p properties) activeSince() time.Time {
	return time.UnixMicro(int64(get[uint64](p, "ActiveEnterTimestamp")))
}

// hasStarter reports whether another unit pulls the unit in or triggers it.
func (p properties) hasStarter() bool {
	return len(p.units(pullsIn...))+len(p.units("TriggeredBy")) > 0
}

// steady reports whether the unit is active, and has not died within the last hour.
func (p properties) steady() bool {
	return p.active() && (p.restarts() == 0 || time.Since(p.activeSince()) > time.Hour)
}

// restarting reports whether the unit has died, and waits for the restart that Restart= asks for.
func (p properties) restarting() bool { return strings.Contains(p.text("SubState"), "auto-restart") }

// The values of ExecMainCode, as in waitid(2).
const exited, killed, dumped = 1, 2, 3

// describe gives the unit's state and how its last process ended.
func (p properties) describe() string {
	text := p.name() + " is " + p.text("ActiveState")
	switch {
	case p.restarting():
		text = p.name() + " has died, and waits to be restarted"
	case p.in("failed"):
		text = p.name() + " has failed"
	}
	code, status := get[int32](p, "ExecMainCode"), get[int32](p, "ExecMainStatus")
	switch result := p.text("Result"); {
	case p.active():
	case code == exited && status != 0:
		text += fmt.Sprintf(" (exit status %d)", status)
	case result != "success" && (code == killed || code == dumped):
		text += fmt.Sprintf(" (%s, signal %d)", result, status)
	case result != "success" && result != "":
		text += " (" + result + ")"
	}
	return text
}
