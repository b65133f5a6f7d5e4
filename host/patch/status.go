package patch

import (
	"context"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// Status implements host.System.
func (l Local) Status(ctx context.Context) (s model.HostStatus, err error) {
	ctx = unit.WithSnapshot(ctx)
	c, err := l.hostConfig()
	if s.Enabled = err == nil; !s.Enabled && l.Enabled() {
		s.Warnings = []string{err.Error()}
	}
	s.Platform = string(l.Platform())
	n, err := l.needs(ctx, nil)
	if err != nil {
		return s, err
	}
	s.NeedsReboot, s.RebootReason, s.Kernel, s.BootID = n.Reboot, n.RebootReason, n.Boot.Kernel, n.Boot.ID
	s.NeedsRestart, s.Replaced = slices.Sorted(maps.Keys(n.Replaced)), packagesOf(ctx, n.Replaced)
	s.Warnings = append(s.Warnings, l.StrayManifests()...)
	if n.Trial.Stage == boot.Failed {
		s.FailedKernel = n.Trial.Candidate
	}
	if n.Trial.Stage != boot.Unpinned && !n.Trial.HoldsBack() { // otherwise addUpdates adds the note
		s.Warnings = append(s.Warnings, n.Trial.Note())
	}
	services, err := l.listRunning(ctx)
	if err != nil {
		return s, err
	}
	for _, r := range services {
		if r.err != nil {
			s.Warnings = append(s.Warnings, r.err.Error())
		}
	}
	if l.Root != "" {
		s.Unknown = "a member with a service-root does not ask the package manager"
		return s, nil
	}
	if s.FloatingAddresses, err = condition.FloatingAddresses(ctx, c.Ignore); err != nil {
		s.Warnings = append(s.Warnings, "its floating addresses are unknown: "+err.Error())
	}
	if s.Enabled && os.Geteuid() == 0 {
		if err := renewBars(ctx, c); err != nil {
			s.Warnings = append(s.Warnings, "could not "+err.Error())
		}
	}
	if err := addUpdates(ctx, &s, c); err != nil {
		return s, err
	}
	if c.Undo {
		undo, err := undo.Status(ctx, c)
		undo.Unknown = host.ErrorText(err)
		s.Undo = &undo
	}
	s.Stale = packagesOf(ctx, n.Others.Stale)
	if s.OldCode, err = l.oldCode(ctx, n, s.Installed); err != nil {
		return s, err
	}
	ports, err := l.unprotected(services)
	s.Unprotected = slices.Sorted(maps.Keys(ports))
	s.HostBound = l.hostBound(ports)
	return s, err
}

// Platform returns the host's platform. On a host with both package managers, it is right only for a user who can read host.yaml.
func (l Local) Platform() patch.Platform {
	id, version := pkgmgr.OSRelease("ID"), pkgmgr.OSRelease("VERSION_ID")
	if l.packageManager() == (dnf.Manager{}) {
		return patch.RPMPlatform(id, version, runtime.GOARCH)
	}
	return patch.DebPlatform(id, pkgmgr.OSRelease("VERSION_CODENAME"), version, runtime.GOARCH)
}

// packagesOf replaces each file with the name of its package, or else with its base name.
func packagesOf(ctx context.Context, files map[string]string) map[string]string {
	names := map[string]string{}
	if len(files) == 0 {
		return names
	}
	distinct := slices.Compact(slices.Sorted(maps.Values(files)))
	owners, _ := deploy.Distro{}.Owners(ctx, distinct) // on an error, the base names are used
	for key, file := range files {
		names[key] = filepath.Base(file)
		for name, owned := range owners {
			if slices.Contains(owned, file) {
				names[key], _, _ = strings.Cut(name, ":")
			}
		}
	}
	return names
}
