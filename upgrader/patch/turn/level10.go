package turn

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file finds the versions that a bake has proved at protocol level 10, and those that it has not.

// triedOn returns the updates of a run that a first host has now, also from an earlier run.
func triedOn(up *model.Upgrade, row model.Progress, s model.HostStatus) []model.PackageChange {
	if len(s.Installed) == 0 {
		return patch.Installed(row)
	}
	installed := installedVersions(s)
	return slices.DeleteFunc(patch.Changes(up), func(one model.PackageChange) bool { return !installed[one.Name+" "+one.To] })
}

// provenBy returns the versions of p's run that its first hosts have, unless one of them still runs old code from that source.
// If that is unknown for one host, nothing is proven.
func provenBy(p ledger.Picture, statuses map[string]InventoryStatus) fsm.Proven {
	first := spec.FirstHosts(p.Upgrade)
	var old []model.PackageVersion
	for _, row := range first {
		s, answered := statuses[row.ID]
		unnamed := len(s.OldCode) == 0 && (len(s.Stale)+len(s.Replaced) > 0 || s.NeedsReboot == model.NeedYes)
		if !answered || s.Unknown != "" || unnamed {
			return nil
		}
		for _, name := range s.OldCode {
			old = append(old, model.PackageVersion{Package: name})
		}
	}
	unproven := patch.WithheldAmong(patch.Changes(p.Upgrade), old, patch.Sources(p.Upgrade))
	proven := fsm.Proven{}
	for _, row := range first {
		s := statuses[row.ID].HostStatus
		platform := PlatformAtLevel10(p.Members[row.ID], s)
		for _, one := range triedOn(p.Upgrade, row, s) {
			if slices.Contains(unproven, one.Name) {
				continue
			}
			if proven[platform] == nil {
				proven[platform] = map[string]string{}
			}
			proven[platform][one.Name] = one.To
		}
	}
	return proven
}

// untriedVersions returns the versions of a run that none of its first hosts has, if it lacks a first host that might have tried them.
func untriedVersions(up *model.Upgrade, statuses map[string]InventoryStatus) (list []model.PackageVersion) {
	first := spec.FirstHosts(up)
	scheduled := cmp.Or(up.Archive.Hosts.Scheduled, &model.ScheduledPatch{})
	if len(first) == len(up.Options.First) && !scheduled.LacksFirst {
		return nil
	}
	var tried []model.PackageChange
	for _, row := range first {
		tried = append(tried, triedOn(up, row, statuses[row.ID].HostStatus)...)
	}
	sources := patch.Sources(up)
	for _, one := range patch.Changes(up) {
		for _, entry := range patch.WithheldFor([]model.PackageChange{one}, sources) {
			if !patch.Withholds(entry, tried, sources) {
				list = append(list, entry)
			}
		}
	}
	return list
}

// provenAmong returns the updates in f that a schedule has proved for hosts like this one.
func (a *Agent) provenAmong(ctx context.Context, schedule string, f host.Frozen) ([]model.PackageVersion, error) {
	s, err := a.System.Status(ctx)
	if err != nil {
		return nil, err
	}
	versions, err := a.provenAtLevel10(schedule, s)
	proven := slices.DeleteFunc(slices.Clone(f.Packages), func(one model.PackageChange) bool { return versions[one.Name] != one.To })
	return patch.WithheldFor(proven, f.Sources), err
}

// provenAtLevel10 returns, by package, the versions that a schedule has proved for a host with this status.
func (a *Agent) provenAtLevel10(schedule string, s model.HostStatus) (map[string]string, error) {
	progress, err := fsm.Read(a.Records, func(v *fsm.View) (fsm.ScheduleProgress, error) { return v.ScheduleProgress(schedule) })
	return progress.Proven[PlatformAtLevel10(a.Self, s)], err
}

// abandoned names the versions that the first hosts got in a run, and have replaced since. Their health no longer
// speaks for those.
func (a *Agent) abandoned(ctx context.Context, up *model.Upgrade) (versions []string) {
	kept := map[string]bool{} // by name and version
	for id, status := range a.firstStatuses(ctx, up) {
		row := up.Member(id)
		if row == nil || row.Host == nil || len(status.Installed) == 0 {
			continue
		}
		installed := installedVersions(status.HostStatus)
		for _, one := range row.Host.Packages {
			version := one.Name + " " + one.To
			removed := strings.HasPrefix(one.To, "(") // as in "(replaced)"
			kept[version] = kept[version] || installed[version] || removed
		}
	}
	for version, kept := range kept {
		if !kept {
			versions = append(versions, version+" (no first host has it any more)")
		}
	}
	return versions
}

// firstStatuses asks the first hosts of a run for their packages.
func (a *Agent) firstStatuses(ctx context.Context, up *model.Upgrade) map[string]InventoryStatus {
	first := map[string]model.Member{}
	for _, row := range spec.FirstHosts(up) {
		first[row.ID] = model.Member{ID: row.ID}
	}
	return a.inventory.Statuses(ctx, first)
}
