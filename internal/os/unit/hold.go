package unit

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	systemd "github.com/coreos/go-systemd/v22/dbus"

	"github.com/theseusd/theseus/internal/os/durable"
)

// A hold is a drop-in with a false condition, so that neither a boot nor a maintainer script starts its unit.
// Unlike a mask, it also works for a unit file in /etc, and a script that starts the unit does not fail.

const holdText = `# Theseus keeps this unit stopped while its host is out of service, and then deletes this file.
# To start the unit earlier, delete the file yourself.
[Unit]
ConditionPathExists=!%s
`

func holdFile(unit, owner string) string {
	return "/etc/systemd/system/" + unit + ".d/theseus-hold-" + owner + ".conf"
}

func isHold(file string) bool {
	matches, _ := filepath.Match(holdFile("*", "*"), file) // the pattern is valid
	return matches
}

// Hold keeps units from starting until Release is called for the same owner. It stops nothing.
func Hold(ctx context.Context, owner string, units ...string) error {
	for _, name := range units {
		file := holdFile(name, owner)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return fmt.Errorf("keep %s from starting: %w", name, err)
		}
		if err := durable.WriteBytes(file, 0o644, fmt.Appendf(nil, holdText, file)); err != nil {
			return fmt.Errorf("keep %s from starting: %w", name, err)
		}
	}
	return Reload(ctx)
}

// Release ends the holds of an owner. It starts nothing.
func Release(ctx context.Context, owner string) error {
	files, err := filepath.Glob(holdFile("*", owner))
	if err != nil || len(files) == 0 {
		return err
	}
	for _, file := range files {
		if err := durable.Remove(file); err != nil {
			return err
		}
		os.Remove(filepath.Dir(file)) // fails if the unit has other drop-ins
	}
	return Reload(ctx)
}

// Reload makes systemd read its unit files again.
func Reload(ctx context.Context) error {
	ctx, b, end := Unit{Timeout: 2 * time.Minute}.session(ctx)
	defer end()
	if err := b.call(ctx, func(c *systemd.Conn) error { return c.ReloadContext(ctx) }); err != nil {
		return fmt.Errorf("reload systemd's unit files: %w", err)
	}
	return nil
}
