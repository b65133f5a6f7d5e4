package patch

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/installer"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// Enable allows patches and reboots of the host below root, by creating host.yaml. It keeps an existing file,
// or restores the one that Disable renamed. A host that was not enabled gets the undo, unless that file turns it off.
// Enable returns notes for the operator.
func Enable(ctx context.Context, root string) (notes []string, err error) {
	l := OpenLocal(host.Config{Root: root})
	file := l.Root + system.ConfigFile
	if err := disk.CheckWritable(filepath.Dir(file), "enable the host"); err != nil {
		return nil, err
	}
	if err := disk.CheckProtected(l.Root, file); err != nil {
		return nil, err
	}
	wasEnabled := l.Enabled()
	switch {
	case wasEnabled:
	case disk.Exists(file + disabledSuffix):
		err = durable.Rename(file+disabledSuffix, file)
	default:
		if err = tree.MakeDirs(filepath.Dir(file)); err == nil {
			err = durable.WriteBytes(file, 0o644, []byte(system.ConfigTemplate))
		}
	}
	if err != nil {
		return nil, err
	}
	c, err := l.hostConfig()
	if err == nil && !wasEnabled && !c.NoUndo {
		err = SetUndo(root, true)
	}
	if err != nil || l.Root != "" {
		return nil, err
	}
	return append(records.StartHelper(ctx), UnprotectedNotes(ctx, root)...), nil
}

// PackageNotes returns the package manager's warnings for the operator who enables the host below root.
func PackageNotes(ctx context.Context, root string) (notes []string) {
	l := OpenLocal(host.Config{Root: root})
	if l.Root != "" {
		return nil
	}
	for _, warning := range l.packageManager().Warnings(ctx) {
		notes = append(notes, "warning: "+warning)
	}
	return notes
}

// undoLines match the setting in host.yaml, its example, and the end of the file.
var undoLines = []*lazyregexp.Regexp{
	lazyregexp.New(`(?m)^undo:[ \t]*\w*`), lazyregexp.New(`(?m)^# undo: true`), lazyregexp.New(`\z`),
}

// SetUndo changes the setting undo of an enabled host, and leaves the rest of host.yaml as it is.
func SetUndo(root string, on bool) error {
	l := OpenLocal(host.Config{Root: root})
	says := func(c system.Config) bool { return c.Undo == on && c.NoUndo != on }
	if c, err := l.hostConfig(); err != nil || says(c) {
		return err
	}
	file, err := filepath.EvalSymlinks(l.Root + system.ConfigFile)
	if err != nil {
		return err
	}
	info, err := os.Stat(file)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	line := fmt.Sprint("undo: ", on)
	for _, place := range undoLines {
		edited := []byte(withNewline(place.ReplaceAllString(withNewline(strings.TrimPrefix(string(text), "\ufeff")), line)))
		if c, err := system.ParseConfig(edited); err == nil && says(c) {
			return durable.WriteBytes(file, info.Mode().Perm(), edited)
		}
	}
	return host.Refused("%s has a layout that this command cannot edit: set `%s` there by hand", file, line)
}

// UndoNote tells the operator whether the enabled host below root can undo a patch.
func UndoNote(root string) (string, error) {
	const on = "undo is on: from the next patch on, the host keeps the old versions, " +
		"and reinstalls them if its turn fails"
	switch c, err := OpenLocal(host.Config{Root: root}).hostConfig(); {
	case err != nil:
		return "", err
	case c.NoUndo:
		return "undo is off: the next patch deletes any old versions that the host has kept", nil
	case !c.Undo:
		return "undo is off, as before: add --undo to have a failed patch taken back", nil
	case installer.Manager(c) != (apt.Manager{}):
		return on + "; with dnf, the kernel, glibc, rpm, dnf, dbus, setup and the SELinux policy stay, " +
			"and a new kernel has no fallback", nil
	}
	return on, nil
}

func withNewline(text string) string { return strings.TrimSuffix(text, "\n") + "\n" }

const disabledSuffix = ".disabled"

// Disable undoes Enable. It returns the new name of host.yaml, or "" if the host was not enabled.
func Disable(root string) (kept string, err error) {
	file := disk.AbsoluteRoot(root) + system.ConfigFile
	if err := disk.CheckWritable(filepath.Dir(file), "disable the host"); err != nil || !disk.Exists(file) {
		return "", err
	}
	return file + disabledSuffix, durable.Rename(file, file+disabledSuffix)
}

// Enabled implements host.System.
func (l Local) Enabled() bool { return disk.Exists(l.Root + system.ConfigFile) }

// hostConfig reads host.yaml. It fails unless the host is enabled.
func (l Local) hostConfig() (system.Config, error) {
	root := l.Root
	file := root + system.ConfigFile
	if !l.Enabled() {
		return system.Config{}, host.Refused("the host is not enabled: run `sudo theseus host enable%s` on it", records.Service{Root: root}.RootFlag())
	}
	if err := disk.CheckProtected(root, file); err != nil {
		return system.Config{}, err
	}
	c, err := system.ReadConfig(root)
	if err != nil {
		return c, host.Refused("%v", err)
	}
	return c, nil
}
