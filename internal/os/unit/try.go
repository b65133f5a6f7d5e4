package unit

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/internal/os/durable"
)

// This file starts the first instance after a migration exactly once. A second start could hide a crash, or repeat a
// conversion that was cut off.

// tryName sorts after the usual names of drop-ins.
const tryName = "zzz-theseus-try.conf"

const tryText = `# Theseus tries this unit after a migration, and lets systemd restart it once it is healthy.
[Unit]
`

func tryFile(unit string) string { return "/etc/systemd/system/" + unit + ".d/" + tryName }

// triedFile exists from the start of a tried unit on, so that no socket, timer or path unit starts it again.
func triedFile(unit string) string { return "/run/theseus-tried-" + unit }

// onceSettings continues a section [Unit]. The unit's hold has these settings too, so that systemd has loaded them
// before the outage. tryFile keeps them through a reload after the hold has gone.
func onceSettings(unit string) string {
	return "ConditionPathExists=!" + triedFile(unit) + "\n[Service]\nRestart=no\nRestartForceExitStatus=\n"
}

// BeginTry lets the service's unit start once, with the units that it needs.
func (h DataHold) BeginTry(ctx context.Context, u Unit, m Members) error {
	if h.Has(u.Name) { // a start that has lost the race with a stop leaves the file behind
		if err := os.RemoveAll(triedFile(u.Name)); err != nil {
			return err
		}
	}
	if _, err := writeDropIn(tryFile(u.Name), tryText+onceSettings(u.Name)); err != nil {
		return fmt.Errorf("keep systemd from restarting %s: %w", u.Name, err)
	}
	restarts, err := u.restartsByItself(ctx)
	if err != nil {
		return err
	}
	if restarts { // a later drop-in overrides the hold's settings
		if err := Reload(ctx); err != nil {
			return err
		}
	}
	return h.liftOwn(u, m)
}

func (u Unit) restartsByItself(ctx context.Context) (bool, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	p, err := b.single(ctx, u.Name, ofService, "Restart", "RestartForceExitStatus")
	forced := get[[]any](p, "RestartForceExitStatus") // exit codes and signals
	return p.text("Restart") != "no" || len(field[[]int32](forced, 0))+len(field[[]int32](forced, 1)) > 0, err
}

// Try is Start for a unit after BeginTry. If it is repeated, it only reports the outcome of the first start.
func (u Unit) Try(ctx context.Context, companions []Companion) error {
	ctx, b, end := u.session(ctx)
	defer end()
	if identity(triedFile(u.Name)) != "" {
		return u.explain(ctx, "start", b.started(ctx, u.Name))
	}
	return u.start(ctx, b, companions, func() error {
		begun := func(p properties) bool { return !p.stopped() || !p.hasJob() }
		if _, err := b.await(ctx, u.Name, begun); err != nil {
			return err
		}
		return os.WriteFile(triedFile(u.Name), nil, 0o644)
	})
}

// EndTry removes the files of BeginTry and Try. systemd notices the drop-in's removal at its next reload.
func EndTry(unit string) error {
	if err := os.RemoveAll(triedFile(unit)); err != nil {
		return err
	}
	if identity(tryFile(unit)) == "" {
		return nil
	}
	if err := durable.Remove(tryFile(unit)); err != nil {
		return err
	}
	os.Remove(filepath.Dir(tryFile(unit))) // fails if the unit has other drop-ins
	return nil
}
