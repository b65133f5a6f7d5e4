package unit

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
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
		if _, err := writeDropIn(file, fmt.Sprintf(holdText, file)); err != nil {
			return fmt.Errorf("keep %s from starting: %w", name, err)
		}
	}
	return Reload(ctx)
}

// writeDropIn gives a file a text, and reports whether it had to. It does not touch a file that has that text.
func writeDropIn(file, text string) (wrote bool, err error) {
	if present, err := os.ReadFile(file); err == nil && string(present) == text {
		return false, nil
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return false, err
	}
	return true, durable.WriteBytes(file, 0o644, []byte(text))
}

// Release ends the holds of an owner. It starts nothing.
func Release(ctx context.Context, owner string) error {
	if some, err := removeHolds("*", owner); err != nil || !some {
		return err
	}
	return Reload(ctx)
}

// removeHolds deletes the holds that match two patterns, and reports whether there were any.
func removeHolds(unit, owner string) (some bool, err error) {
	files := findHolds(unit, owner)
	for _, file := range files {
		if err := durable.Remove(file); err != nil {
			return true, err
		}
		os.Remove(filepath.Dir(file)) // fails if the unit has other drop-ins
	}
	return len(files) > 0, nil
}

func findHolds(unit, owner string) []string {
	unit = strings.ReplaceAll(unit, `\`, `\\`)       // systemd writes a hyphen in a name as \x2d
	files, _ := filepath.Glob(holdFile(unit, owner)) // the pattern is valid
	return files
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
