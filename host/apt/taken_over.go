package apt

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file finds the duties that unattended-upgrades had before the host was taken over.

// formerSettings is the output of `apt-config dump` without the effect of a take-over.
type formerSettings string

// unattendedSums exists while the package is installed. Its settings outlast its removal.
const unattendedSums = "/var/lib/dpkg/info/unattended-upgrades.md5sums"

// partName matches the names of the files in apt.conf.d that apt reads.
var partName = lazyregexp.New(`^([\w:-]+|[\w:-][\w:.-]*\.conf)$`)

// readFormerSettings returns "" unless the host is taken over, and unattended-upgrades would run otherwise.
// apt cannot skip a file, so it reads the others once more. The take-over only turns settings off that are off by default.
func readFormerSettings(ctx context.Context) (formerSettings, error) {
	if !disk.Exists(pkgmgr.TakeoverAptFile) || !disk.Exists(unattendedSums) {
		return "", nil
	}
	args := []string{"dump"}
	parts, _ := filepath.Glob(filepath.Dir(pkgmgr.TakeoverAptFile) + "/*") // the pattern is valid
	for _, file := range append(parts, "/etc/apt/apt.conf") {
		if file != pkgmgr.TakeoverAptFile && partName.MatchString(filepath.Base(file)) && disk.ReadText(file) != "" {
			args = append(args, "-c", file)
		}
	}
	dump, err := pkgmgr.Run(ctx, "apt-config", args...)
	if err != nil {
		return "", fmt.Errorf("read the settings of unattended-upgrades: %w", err)
	}
	s := formerSettings(dump)
	periodic := s.isOn("APT::Periodic::Unattended-Upgrade", false) && s.isOn("APT::Periodic::Enable", true)
	if !periodic && !s.isOn("Unattended-Upgrade::InstallOnShutdown", false) {
		return "", nil
	}
	return s, nil
}

// isOn reports whether a setting has any value but one of apt's words for false.
func (s formerSettings) isOn(name string, byDefault bool) bool {
	for line := range strings.Lines(strings.ToLower(string(s))) {
		rest, found := strings.CutPrefix(line, strings.ToLower(name)+` "`)
		if value, _, _ := strings.Cut(rest, `"`); found && value != "" {
			return !slices.Contains([]string{"0", "no", "false", "without", "off", "disable"}, value)
		}
	}
	return byDefault
}

// RemovesOldKernels reports whether a patch does so. Where host.yaml does not say, a host that is taken over goes on as
// unattended-upgrades did.
func RemovesOldKernels(ctx context.Context, c system.Config) (bool, error) {
	if c.RemoveOldKernels || c.KeepOldKernels {
		return c.RemoveOldKernels, nil
	}
	s, err := readFormerSettings(ctx)
	if s == "" {
		return false, err
	}
	removed := s.isOn("Unattended-Upgrade::Remove-Unused-Kernel-Packages", true) ||
		s.isOn("Unattended-Upgrade::Remove-Unused-Dependencies", false)
	return removed && !slices.ContainsFunc(blacklisted(ctx, c, string(s)), system.KernelPackage.MatchString), nil
}

// TakeOverNotes tells the operator who does the other work of unattended-upgrades from now on.
func TakeOverNotes(ctx context.Context, c system.Config) (notes []string, err error) {
	removes, err := RemovesOldKernels(ctx, c)
	switch {
	case err != nil:
		return nil, err
	case c.RemoveOldKernels || c.KeepOldKernels:
	case removes:
		notes = append(notes, "a patch removes old kernels, as unattended-upgrades did; `remove-old-kernels: false` in host.yaml keeps them")
	default:
		notes = append(notes, "old kernels stay, and may fill /boot; `remove-old-kernels: true` in host.yaml lets a patch remove them")
	}
	s, err := readFormerSettings(ctx)
	if s == "" {
		return notes, err
	}
	notes = append(notes, "a patch takes the updates of all of apt's sources, unless it has --security")
	for _, duty := range []struct{ setting, remedy string }{
		{"Mail", "add a receiver of notifications"},
		{"Remove-Unused-Dependencies", "run `apt-get autoremove` from time to time"},
		{"Package-Whitelist::", "list the other packages under \"exclude\" in host.yaml"},
	} {
		if name := "Unattended-Upgrade::" + duty.setting; s.isOn(name, false) {
			notes = append(notes, "warning: a patch does not obey "+strings.TrimSuffix(name, "::")+": "+duty.remedy)
		}
	}
	for _, warning := range PatchWarnings(ctx, Manager{}, c) {
		notes = append(notes, "warning: "+warning)
	}
	return notes, nil
}
