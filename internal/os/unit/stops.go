package unit

import (
	"context"
	"fmt"
	"slices"
	"syscall"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"
)

// Cause says why a unit has stopped. It is "" if that is unknown.
type Cause string

const (
	Asked   Cause = "asked"   // systemd was told to stop it; it does not record by whom
	Unasked Cause = "unasked" // its process has ended by a signal or an exit
)

// Stops returns the known causes for the services and sockets that have run in this boot, and are down or going down.
func Stops(ctx context.Context) (map[string]Cause, error) {
	ctx, b, end := Unit{Timeout: time.Minute}.session(ctx)
	defer end()
	var units []systemd.UnitStatus
	err := b.call(ctx, func(c *systemd.Conn) (err error) {
		units, err = c.ListUnitsByPatternsContext(ctx, []string{"inactive", "failed", "deactivating"}, []string{"*.service", "*.socket"})
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the stopped units: %w", err)
	}
	ran, err := b.haveRun(ctx, units)
	if err != nil {
		return nil, err
	}
	all := map[string]Cause{}
	for _, p := range ran {
		if cause := p.stopCause(ctx); cause != "" {
			all[p.name()] = cause
		}
	}
	return all, nil
}

// haveRun returns the properties of those units that were active in this boot. Most stopped units were not.
func (b *bus) haveRun(ctx context.Context, units []systemd.UnitStatus) ([]properties, error) {
	const entered = "ActiveEnterTimestamp"
	var questions []question
	for _, one := range units {
		if one.LoadState != "not-found" {
			questions = append(questions, question{unit: one.Name, of: ofUnit, key: entered})
		}
	}
	answers, err := b.ask(ctx, questions)
	if err != nil {
		return nil, err
	}
	var names []string
	for name, p := range answers {
		if get[uint64](p, entered) != 0 {
			names = append(names, name)
		}
	}
	return b.propertiesOfAll(ctx, names)
}

// stopCause needs the journal: a death by SIGHUP or SIGTERM has the result "success", and a requested stop may end as a failure.
func (p properties) stopCause(ctx context.Context) Cause {
	if get[uint64](p, "ActiveEnterTimestamp") == 0 || !p.in("inactive", "failed", "deactivating") {
		return ""
	}
	if p.in("deactivating") && p.hasJob() {
		return Asked
	}
	last := lastMessage(ctx, p.name(), startJobDone, stopJobBegun, stopJobDone, unitSucceeded, unitFailed)
	switch {
	case slices.Contains(last, stopJobBegun), slices.Contains(last, stopJobDone):
		return Asked
	case slices.Contains(last, startJobDone), slices.Contains(last, unitSucceeded), slices.Contains(last, unitFailed):
		return Unasked
	}
	ofStop := []int32{get[int32](p, "KillSignal"), int32(syscall.SIGTERM), int32(syscall.SIGKILL)}
	if get[int32](p, "ExecMainCode") == killed && !slices.Contains(ofStop, get[int32](p, "ExecMainStatus")) {
		return Unasked
	}
	return ""
}

// Ending describes the end of a unit's last run.
type Ending struct {
	Cause      Cause // only if it is down or going down
	Expired    bool  // it has reached its RuntimeMaxSec=, and systemd has restarted it or will
	Restarting bool  // it waits for its RestartSec=
}

// Ending asks systemd and the journal how the unit's last run has ended.
func (u Unit) Ending(ctx context.Context) (Ending, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	p, err := b.properties(ctx, u.Name)
	if err != nil {
		return Ending{}, err
	}
	e := Ending{Cause: p.stopCause(ctx), Restarting: p.restarting()}
	if p.hasRuntimeLimit() && !p.stopped() {
		e.Expired = p.text("Result") == "timeout" || slices.Contains(lastMessage(ctx, p.name(), unitSucceeded, unitFailed), timedOut)
	}
	return e, nil
}
