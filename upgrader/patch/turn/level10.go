package turn

import (
	"context"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
)

// This file reads the versions that a bake has proved at protocol level 10.

// provenAmong returns the updates in f that a schedule has proved for hosts like this one.
func (a *Agent) provenAmong(ctx context.Context, schedule string, f host.Frozen) ([]model.PackageVersion, error) {
	s, err := a.System.Status(ctx)
	if err != nil {
		return nil, err
	}
	versions, err := a.provenAtLevel10(schedule, s)
	proven := lists.Without(f.Packages, func(one model.PackageChange) bool { return versions[one.Name] != one.To })
	return patch.WithheldFor(proven, f.Sources), err
}

// provenAtLevel10 returns, by package, the versions that a schedule has proved for a host with this status.
func (a *Agent) provenAtLevel10(schedule string, s model.HostStatus) (map[string]string, error) {
	progress, err := fsm.Read(a.Records, func(v *fsm.View) (fsm.ScheduleProgress, error) { return v.ScheduleProgress(schedule) })
	return progress.Proven[PlatformAtLevel10(a.Self, s)], err
}
