package unit

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"
)

// properties are those of one unit, as org.freedesktop.systemd1(5) lists them. A property that
// the unit's type or this systemd lacks has its zero value.
type properties map[string]any

func (b *bus) properties(ctx context.Context, name string) (properties, error) {
	all, err := b.propertiesOfAll(ctx, []string{name})
	if err != nil {
		return nil, err
	}
	return all[0], nil
}

// propertiesOfAll returns the properties of units in the order of their names.
func (b *bus) propertiesOfAll(ctx context.Context, names []string) ([]properties, error) {
	known := snapshotIn(ctx)
	all := make([]properties, len(names))
	var questions []question
	for i, name := range names {
		if all[i] = known.unit(name); all[i] == nil {
			questions = append(questions, question{unit: name})
		}
	}
	answers, err := b.ask(ctx, questions)
	if err != nil {
		return nil, err
	}
	for i, name := range names {
		if all[i] == nil {
			all[i] = answers[name]
			known.add(name, all[i])
		}
	}
	return all, nil
}

// Interfaces of a unit.
const ofUnit, ofService = "Unit", "Service"

// single asks for some properties of one interface in their order, which costs systemd much less than returning all.
func (b *bus) single(ctx context.Context, name, of string, keys ...string) (properties, error) {
	var questions []question
	for _, key := range keys {
		questions = append(questions, question{unit: name, of: of, key: key})
	}
	answers, err := b.ask(ctx, questions)
	return answers[name], err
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
