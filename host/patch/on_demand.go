package patch

import (
	"context"
	"errors"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
)

// A maintainer script or a reboot may leave the start of a service to its socket. A broken update would then show
// only at the next connection. So a turn starts such a service if it ran before, or if it has a port and was updated.

func awakeFile(p pkgmgr.Patch) string { return p.Dir + "/awake.json" }

// installAndWake is installer.Advance, followed by those starts.
func installAndWake(ctx context.Context, p pkgmgr.Patch, c system.Config, changes []model.PackageChange) (system.Progress, error) {
	if !p.Begun() {
		// The update may give a socket to a service that has none yet.
		names, err := servicesWith(ctx, c, func(s unit.Summary) bool { return s.Active && s.Duty != unit.Job })
		if err != nil {
			return system.Progress{}, err
		}
		if err := disk.WriteJSON(awakeFile(p), names); err != nil {
			return system.Progress{}, err
		}
	}
	progress, err := installer.Advance(ctx, p, c, changes)
	if err != nil || !progress.Done || progress.Failure != "" {
		return progress, err
	}
	names, err := dueAfterInstallation(ctx, p, c)
	if err != nil {
		return progress, err
	}
	if err := wake(ctx, names); err != nil {
		progress.Failure = err.Error()
	}
	return progress, nil
}

func dueAfterInstallation(ctx context.Context, p pkgmgr.Patch, c system.Config) ([]string, error) {
	began, err := os.Stat(awakeFile(p))
	if errors.Is(err, os.ErrNotExist) { // an earlier release has begun the installation
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	ran, err := disk.ReadJSON[[]string](awakeFile(p))
	if err != nil {
		return nil, err
	}
	updated, err := servicesWith(ctx, c, func(s unit.Summary) bool { return s.Idle && s.HasPort && s.Updated.After(began.ModTime()) })
	return append(ran, updated...), err
}

// awakeAtReboot is the content of awakeAtRebootFile.
type awakeAtReboot struct {
	Boot     string   `json:"boot"` // the ID of the boot that ends
	Services []string `json:"services"`
}

const awakeAtRebootFile = system.PatchDir + "/awake-at-reboot.json"

// noteAwake records the services for wakeAfterReboot. Failed ones count, since the reboot would hide their failure.
func noteAwake(ctx context.Context, c system.Config, boot string) error {
	names, err := servicesWith(ctx, c, func(s unit.Summary) bool { return !s.Idle && s.Duty != unit.Job })
	if err != nil {
		return err
	}
	if err := makePatchDir(); err != nil {
		return err
	}
	return disk.WriteJSON(awakeAtRebootFile, awakeAtReboot{Boot: boot, Services: names})
}

// wakeAfterReboot acts once after each reboot that Theseus has requested.
func wakeAfterReboot(ctx context.Context) error {
	before, err := disk.ReadOptional[awakeAtReboot](awakeAtRebootFile)
	if err != nil || before.Boot == "" || before.Boot == system.CurrentBoot("").ID {
		return err
	}
	refused := wake(ctx, before.Services)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err := durable.Remove(awakeAtRebootFile); err != nil {
		return err
	}
	if refused != nil {
		return host.Refused("after the reboot: %v", refused)
	}
	return nil
}

// servicesWith returns the service units that fit, except for ignored ones.
func servicesWith(ctx context.Context, c system.Config, fits func(unit.Summary) bool) ([]string, error) {
	units, err := unit.Summaries(ctx)
	maps.DeleteFunc(units, func(name string, s unit.Summary) bool {
		return !strings.HasSuffix(name, ".service") || c.Ignores(name) || !fits(s)
	})
	return slices.Sorted(maps.Keys(units)), err
}

func wake(ctx context.Context, names []string) error {
	var errs []error
	for _, name := range names {
		errs = append(errs, unit.Unit{Name: name, Timeout: time.Minute}.Wake(ctx))
	}
	return errors.Join(errs...)
}
