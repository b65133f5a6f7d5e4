package unit

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"golang.org/x/sys/unix"
)

// This file observes whether the members of a service are stopped, and whether one may have been started.

// Sighting is the state of a service's members at one moment. It lacks the units that systemd has not loaded.
type Sighting struct {
	Invocations map[string]string // by unit, if systemd remembers a start
	Processes   map[string][]int  // by unit, if it has any
	Busy        []string          // the services that run, or are starting or stopping
	Triggers    []string          // the other units that have not stopped
	Free        []string          // the held units whose start systemd would not refuse
}

// groupInterfaces names the D-Bus interface of each type of unit that has a control group.
var groupInterfaces = map[string]string{"service": ofService, "socket": "Socket", "mount": "Mount"}

// Sight observes the members of a service. It asks only for single properties, and loads no unit.
func (h DataHold) Sight(ctx context.Context, m Members) (Sighting, error) {
	ctx, b, end := Unit{Timeout: time.Minute}.session(ctx)
	defer end()
	units, err := b.loaded(ctx, m.All())
	if err != nil {
		return Sighting{}, err
	}
	s := Sighting{Invocations: map[string]string{}, Processes: map[string][]int{}}
	var questions []question
	for _, u := range units {
		finished := u.SubState == "exited" && u.Name != m.Own && u.JobId == 0 // see needsStop
		switch {
		case idle(u) || finished:
		case typeOf(u.Name) == "service":
			s.Busy = append(s.Busy, u.Name)
		default:
			s.Triggers = append(s.Triggers, u.Name)
		}
		for _, key := range []string{"InvocationID", "LoadState", "Conditions"} {
			questions = append(questions, question{unit: u.Name, of: ofUnit, key: key})
		}
		if of := groupInterfaces[typeOf(u.Name)]; of != "" {
			questions = append(questions, question{unit: u.Name, of: of, key: "ControlGroup"})
		}
	}
	answers, err := b.ask(ctx, questions)
	for _, name := range slices.Sorted(maps.Keys(answers)) {
		p := answers[name]
		if id := p.invocation(); id != "" {
			s.Invocations[name] = id
		}
		if pids := p.processes(); len(pids) > 0 {
			s.Processes[name] = pids
		}
		if slices.Contains(m.Held, name) && !h.obeyed(p) {
			s.Free = append(s.Free, name)
		}
	}
	slices.Sort(s.Busy)
	slices.Sort(s.Triggers)
	return s, err
}

// idle reports whether a unit is stopped. A start job that waits does not count, since a hold will refuse it.
func idle(u systemd.UnitStatus) bool { return u.ActiveState == "inactive" || u.ActiveState == "failed" }

// Standstill is the evidence from which a later look can tell that no member has been started.
type Standstill struct {
	Holds       map[string]string `json:"holds,omitempty"`       // the identity of each unit's hold
	Invocations map[string]string `json:"invocations,omitempty"` // as in Sighting
}

// Standstill returns the evidence for members that are held and stopped.
func (h DataHold) Standstill(now Sighting) Standstill {
	s := Standstill{Holds: map[string]string{}, Invocations: now.Invocations}
	for _, name := range append(h.Units(), anchor) {
		s.Holds[name] = identity(h.File(name))
	}
	return s
}

// Disturbance says why a member may have been started since a standstill, or returns "".
func (h DataHold) Disturbance(since Standstill, m Members, now Sighting) string {
	for _, name := range slices.Sorted(maps.Keys(now.Invocations)) {
		if now.Invocations[name] != since.Invocations[name] {
			return name + " was started"
		}
	}
	for _, name := range m.Held {
		if since.Holds[name] == "" {
			return name + " had no hold"
		}
	}
	for _, name := range slices.Sorted(maps.Keys(since.Holds)) {
		if found := identity(h.File(name)); found == "" {
			return "the hold of " + name + " was deleted"
		} else if found != since.Holds[name] {
			return "the hold of " + name + " was changed or replaced"
		}
	}
	if len(now.Free) > 0 {
		return "systemd would not refuse a start of " + now.Free[0]
	}
	return ""
}

// identity tells a file from a copy, and from itself after a change or a rename: no program can set a file's ctime.
// It is "" for a missing file.
func identity(file string) string {
	var stat unix.Stat_t
	if unix.Lstat(file, &stat) != nil {
		return ""
	}
	return fmt.Sprintf("%d@%d", stat.Ino, stat.Ctim.Nano())
}
