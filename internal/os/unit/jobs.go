package unit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"syscall"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"

	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/sleep"
)

// ErrTimeout is wrapped in the error of a stop or a start that timed out.
var ErrTimeout = errors.New("did not end")

// ErrOutlived is wrapped in the error of a stop that systemd has ended while the main process runs.
var ErrOutlived = errors.New("still runs, which KillMode= or SendSIGKILL= allows")

// explain returns a descriptive error for a failed stop or start.
func (u Unit) explain(ctx context.Context, verb string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(ctx.Err(), context.DeadlineExceeded):
		return fmt.Errorf("the %s of %s %w within %v", verb, u.Name, ErrTimeout, u.Timeout)
	}
	return fmt.Errorf("the %s of %s failed: %w", verb, u.Name, err)
}

// settled reports whether a unit has no job, and is not stopping by itself.
func (p properties) settled() bool { return !p.hasJob() && !p.in("deactivating") }

// await waits until done returns true for a unit's properties, and returns them. It polls, because systemd's
// signal is lost when systemd is re-executed.
func (b *bus) await(ctx context.Context, name string, done func(properties) bool) (properties, error) {
	for began := time.Now(); ; {
		p, err := b.properties(ctx, name)
		if err != nil || done(p) {
			return p, err
		}
		if err := sleep.OrErr(ctx, min(time.Since(began)/8+time.Millisecond, 100*time.Millisecond)); err != nil {
			return nil, err
		}
	}
}

// Stop first stops the companion units that could start the service, such as sockets and timers. It then
// stops the service, which also stops its dependents. It cancels a start that still hangs. It fails unless
// the main process has ended.
func (u Unit) Stop(ctx context.Context, companions []Companion) error {
	ctx, b, end := u.session(ctx)
	defer end()
	for _, c := range companions {
		if c.Trigger {
			if err := b.stop(ctx, c.Name); err != nil {
				return u.explain(ctx, "stop", err)
			}
		}
	}
	err := b.stop(ctx, u.Name)
	for _, c := range companions {
		if err == nil && !c.Unsteady {
			_, err = b.await(ctx, c.Name, properties.settled) // a companion without After= may still be stopping
		}
	}
	return u.explain(ctx, "stop", err)
}

func (b *bus) stop(ctx context.Context, name string) error {
	before, err := b.properties(ctx, name)
	if err != nil || before.stopped() && !before.hasJob() && !before.restarting() {
		return err
	}
	if before.shielded() { // the reload at the end of the installation may have failed
		if err := Reload(ctx); err != nil {
			return err
		}
	}
	err = b.call(ctx, func(c *systemd.Conn) error {
		_, err := c.StopUnitContext(ctx, name, "replace", nil)
		return err
	})
	if err != nil {
		return err
	}
	after, err := b.await(ctx, name, properties.settled)
	if err != nil {
		return err
	}
	main := int(get[uint32](before, "MainPID"))
	switch {
	case !after.stopped() && slices.Equal(get[[]byte](before, "InvocationID"), get[[]byte](after, "InvocationID")):
		return fmt.Errorf("another job cancelled it, and %s", after.describe())
	case main != 0 && proc.Executable(main).Path != "":
		return fmt.Errorf("its main process %d %w", main, ErrOutlived)
	}
	return nil
}

// Kill kills the processes of a unit whose stop hangs. A following Stop waits until the unit has stopped.
func (u Unit) Kill(ctx context.Context) error {
	ctx, b, end := u.session(ctx)
	defer end()
	return b.call(ctx, func(c *systemd.Conn) error {
		return c.KillUnitWithTarget(ctx, u.Name, systemd.All, int32(syscall.SIGKILL))
	})
}

// Start starts the service and those of its companions that are not running. It fails unless the service is
// active afterwards. Sockets are started first, because systemd refuses to start a socket whose service is
// already running.
func (u Unit) Start(ctx context.Context, companions []Companion) error {
	ctx, b, end := u.session(ctx)
	defer end()
	return u.start(ctx, b, companions, func() error { return nil })
}

// start is Start. It calls queued once systemd has all jobs.
func (u Unit) start(ctx context.Context, b *bus, companions []Companion, queued func() error) error {
	var socketErr error
	b.resetFailed(ctx, u.Name) // reset first, because a socket may start the service
	for _, c := range companions {
		if c.Trigger && typeOf(c.Name) == "socket" {
			err := b.start(ctx, c.Name)
			socketErr = cmp.Or(socketErr, err)
		}
	}
	// The companions are queued even if the service fails. Revive reports those that do not start.
	var late []string
	for _, c := range companions {
		if c.Early || typeOf(c.Name) == "socket" {
			b.enqueue(ctx, c.Name)
		} else {
			late = append(late, c.Name)
		}
	}
	err := b.enqueue(ctx, u.Name)
	for _, name := range late {
		b.enqueue(ctx, name)
	}
	if err == nil {
		err = queued()
	}
	if err == nil {
		err = b.started(ctx, u.Name)
	}
	return u.explain(ctx, "start", cmp.Or(err, socketErr))
}

// Restart restarts a unit if it runs. It fails if the unit has then failed; it may have exited.
func (u Unit) Restart(ctx context.Context) error {
	ctx, b, end := u.session(ctx)
	defer end()
	err := b.call(ctx, func(c *systemd.Conn) error {
		_, err := c.TryRestartUnitContext(ctx, u.Name, "replace", nil)
		return err
	})
	if err != nil {
		return u.explain(ctx, "restart", err)
	}
	p, err := b.await(ctx, u.Name, func(p properties) bool { return p.settled() || p.restarting() })
	if p.in("failed") {
		err = errors.New(p.describe())
	}
	return u.explain(ctx, "restart", err)
}

// Revive starts the companions that are not running, because one may have given up before the service was
// ready. It fails unless each has started.
func (u Unit) Revive(ctx context.Context, companions []Companion) (err error) {
	ctx, b, end := u.session(ctx)
	defer end()
	for _, c := range companions {
		if c.Unsteady {
			continue
		}
		if failed := b.start(ctx, c.Name); failed != nil && err == nil {
			err = fmt.Errorf("%s was stopped with %s, and does not start again: %w", c.Name, u.Name, failed)
		}
	}
	return err
}

// resetFailed resets a unit's start limit, which a version that kept exiting may have reached. For a unit
// that is not loaded the reset fails, but there is nothing to reset.
func (b *bus) resetFailed(ctx context.Context, name string) {
	b.call(ctx, func(c *systemd.Conn) error { return c.ResetFailedUnitContext(ctx, name) })
}

// start starts one unit, and waits until it has started.
func (b *bus) start(ctx context.Context, name string) error {
	if err := b.enqueue(ctx, name); err != nil {
		return err
	}
	return b.started(ctx, name)
}

// enqueue asks systemd to start a unit, unless it is active or starting.
func (b *bus) enqueue(ctx context.Context, name string) error {
	p, err := b.properties(ctx, name)
	if err != nil || p.active() && !p.hasJob() {
		return err
	}
	mode := "replace"
	if p.is("target") {
		mode = "ignore-requirements" // otherwise systemd would also start units that an operator has stopped
	}
	b.resetFailed(ctx, name)
	return b.call(ctx, func(c *systemd.Conn) error {
		_, err := c.StartUnitContext(ctx, name, mode, nil)
		return err
	})
}

// started waits until a unit has started. It checks the unit's state, because systemd reports success even if
// an unmet condition made it skip the start.
func (b *bus) started(ctx context.Context, name string) error {
	// A unit that keeps crashing may always have a pending job, so stop waiting once it has restarted more
	// than once.
	p, err := b.await(ctx, name, func(p properties) bool { return p.settled() || p.restarts() > 1 })
	if err != nil || p.active() {
		return err
	}
	if unmet := unmetConditions(ctx, p); unmet != "" {
		return fmt.Errorf("%s, and its conditions are not met (%s)", p.describe(), unmet)
	}
	return errors.New(p.describe())
}

// Enable starts the unit, now and at every boot.
func (u Unit) Enable(ctx context.Context) error {
	ctx, b, end := u.session(ctx)
	defer end()
	err := b.call(ctx, func(c *systemd.Conn) error {
		if _, _, err := c.EnableUnitFilesContext(ctx, []string{u.Name}, false, false); err != nil {
			return err
		}
		return c.ReloadContext(ctx)
	})
	if err == nil {
		err = b.start(ctx, u.Name)
	}
	return u.explain(ctx, "start", err)
}
