package host

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/service/host/distro"
	"github.com/theseusd/theseus/internal/service/host/hazard"
	"github.com/theseusd/theseus/internal/service/host/proc"
	"github.com/theseusd/theseus/internal/service/host/unit"
	"github.com/theseusd/theseus/model"
)

// Status implements System.
func (l Local) Status(ctx context.Context) (s model.HostStatus, err error) {
	c, err := l.hostConfig()
	if s.Enabled = err == nil; !s.Enabled && l.Enabled() {
		s.Warnings = []string{err.Error()}
	}
	n, err := l.needs(ctx, nil)
	if err != nil {
		return s, err
	}
	s.NeedsReboot, s.RebootReason, s.Kernel, s.BootID = n.Reboot, n.RebootReason, n.Boot.Kernel, n.Boot.ID
	s.NeedsRestart, s.Replaced = slices.Sorted(maps.Keys(n.Replaced)), packagesOf(ctx, n.Replaced)
	s.Warnings = append(s.Warnings, l.StrayManifests()...)
	for _, name := range n.Services {
		if _, err := l.service(name).view(); err != nil {
			s.Warnings = append(s.Warnings, err.Error())
		}
	}
	if l.config.Root != "" {
		s.Unknown = "a member with a service-root does not ask the package manager"
		return s, nil
	}
	if err := addUpdates(ctx, &s, c); err != nil {
		return s, err
	}
	if units := l.otherStaleUnits(ctx); len(units) > 0 {
		s.Warnings = append(s.Warnings, "units that are not registered run replaced files: "+hazard.List(units, 10)+"; restart them, or use `theseus host reboot`")
	}
	return s, nil
}

// packagesOf replaces each file with the name of its package, or else with its base name.
func packagesOf(ctx context.Context, files map[string]string) map[string]string {
	names := map[string]string{}
	for service, file := range files {
		owners, _ := distro.System{}.Owners(ctx, []string{file}) // on an error, the base names are used
		names[service] = filepath.Base(file)
		for name := range owners {
			names[service], _, _ = strings.Cut(name, ":")
		}
	}
	return names
}

// otherStaleUnits returns the units that run replaced files and are not services of Theseus, as far as
// this user can see.
func (l Local) otherStaleUnits(ctx context.Context) (units []string) {
	seen := map[string]bool{"": true, "theseus-service-helper.service": true}
	all, _ := l.listRunning(ctx) // ignore the error: the caller has just listed the same services
	for _, r := range all {
		seen[r.unit.Name] = true
	}
	for _, pid := range proc.All() {
		if name := unit.Of(pid); !seen[name] && slices.ContainsFunc(proc.Mappings(pid), func(u proc.Use) bool { return replacedCode(u) != "" }) {
			seen[name], units = true, append(units, name)
		}
	}
	slices.Sort(units)
	return units
}
