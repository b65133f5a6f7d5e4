package unit

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// ShieldFiles matches the drop-ins that make units refuse a stop during an installation. Package installer writes them.
const ShieldFiles = "/run/systemd/system/*.d/" + ShieldName

// ShieldName sorts after the usual names of drop-ins.
const ShieldName = "zz-theseus-shield.conf"

// Unshield lets all units be stopped again.
func Unshield(ctx context.Context) error {
	files, _ := filepath.Glob(ShieldFiles) // the pattern is valid
	if len(files) == 0 {
		return nil
	}
	for _, file := range files {
		if err := os.RemoveAll(file); err != nil {
			return err
		}
	}
	return Reload(ctx)
}

func (p properties) shielded() bool {
	return slices.ContainsFunc(get[[]string](p, "DropInPaths"), func(file string) bool { return filepath.Base(file) == ShieldName })
}

// refusesStop reports whether the unit's own settings refuse a stop.
func (p properties) refusesStop() bool { return p.flag("RefuseManualStop") && !p.shielded() }

// indirectStop returns a setting by which a job for another unit stops this one despite a shield, or "".
func (p properties) indirectStop() string {
	for _, name := range p.units("Conflicts", "ConflictedBy") {
		if !strings.HasSuffix(name, ".target") {
			return "Conflicts=" + name
		}
	}
	return ""
}
