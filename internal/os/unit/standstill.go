package unit

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"golang.org/x/sys/unix"
)

// This file observes whether held units are stopped, and whether one may have been started.

// Sighting is the state of some units at one moment. It lacks the units that systemd has not loaded.
type Sighting struct {
	Invocations map[string]string // by unit, if systemd remembers a start
	Processes   map[string][]int  // by unit, if it has any
	Busy        []string          // the units that are not inactive or failed
}

// groupInterfaces names the D-Bus interface of each type of unit that has a control group.
var groupInterfaces = map[string]string{"service": ofService, "socket": "Socket", "mount": "Mount", "scope": "Scope"}

// Sight observes units. A template stands for its instances. It asks only for single properties, and loads no unit.
func Sight(ctx context.Context, names []string) (Sighting, error) {
	ctx, b, end := Unit{Timeout: time.Minute}.session(ctx)
	defer end()
	units, err := b.loaded(ctx, names)
	if err != nil {
		return Sighting{}, err
	}
	s := Sighting{Invocations: map[string]string{}, Processes: map[string][]int{}}
	var questions []question
	for _, u := range units {
		if u.ActiveState != "inactive" && u.ActiveState != "failed" {
			s.Busy = append(s.Busy, u.Name)
		}
		questions = append(questions, question{unit: u.Name, of: ofUnit, key: "InvocationID"})
		if of := groupInterfaces[typeOf(u.Name)]; of != "" {
			questions = append(questions, question{unit: u.Name, of: of, key: "ControlGroup"})
		}
	}
	answers, err := b.ask(ctx, questions)
	for name, p := range answers {
		if id := p.invocation(); id != "" {
			s.Invocations[name] = id
		}
		if pids := p.processes(); len(pids) > 0 {
			s.Processes[name] = pids
		}
	}
	slices.Sort(s.Busy)
	return s, err
}

// loaded returns those of the named units that systemd has in memory. A template stands for its instances.
func (b *bus) loaded(ctx context.Context, names []string) (units []systemd.UnitStatus, err error) {
	if len(names) == 0 { // no pattern would match every unit
		return nil, nil
	}
	var patterns []string
	for _, name := range names {
		patterns = append(patterns, strings.Replace(name, "@.", "@*.", 1))
	}
	err = b.call(ctx, func(c *systemd.Conn) (err error) {
		units, err = c.ListUnitsByPatternsContext(ctx, []string{}, patterns)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the units: %w", err)
	}
	return units, nil
}

func typeOf(name string) string { return name[strings.LastIndex(name, ".")+1:] }

// Standstill is the evidence from which a later look can tell that no held unit has been started.
type Standstill struct {
	Holds       map[string]string `json:"holds"`                 // the identity of each unit's hold
	Invocations map[string]string `json:"invocations,omitempty"` // as in Sighting
}

// Standstill returns the evidence for units that are held and stopped.
func (h DataHold) Standstill(names []string, now Sighting) Standstill {
	s := Standstill{Holds: map[string]string{}, Invocations: now.Invocations}
	for _, name := range names {
		s.Holds[name] = identity(h.File(name))
	}
	return s
}

// Disturbance says why a unit may have been started since a standstill, or returns "".
func (h DataHold) Disturbance(since Standstill, now Sighting) string {
	for _, name := range slices.Sorted(maps.Keys(now.Invocations)) {
		if now.Invocations[name] != since.Invocations[name] {
			return name + " was started"
		}
	}
	for _, name := range slices.Sorted(maps.Keys(since.Holds)) {
		switch identity(h.File(name)) {
		case "":
			return "the hold of " + name + " was deleted"
		case since.Holds[name]:
		default:
			return "the hold of " + name + " was changed or replaced"
		}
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
