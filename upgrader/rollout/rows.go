package rollout

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// RowsOf returns the rows for a start of a run of any kind: Rows, ServiceRows or HostRows, as its traits ask.
func RowsOf(up *model.Upgrade, members map[string]model.Member, origin func(model.Member) (version, image string),
	exclude []string, now string) []model.Progress {
	switch k := kind.Of(up); {
	case k.TakesHost:
		return HostRows(up, members, exclude, now)
	case k.HasPasses:
		return ServiceRows(up.Archive, members, up, exclude, now)
	}
	return Rows(members, origin, up, exclude, now)
}

// Rows returns a run's progress rows, one per member, sorted by name. origin gives the version and image that
// a rollback restores. If before is an earlier run of the same upgrade, finished members stay finished and
// attempts keep counting.
func Rows(members map[string]model.Member, origin func(model.Member) (version, image string), before *model.Upgrade, exclude []string, now string) []model.Progress {
	var all []model.Progress
	for id, m := range members {
		version, image := origin(m)
		row := model.Progress{ID: id, Step: model.StepWaiting, Since: now, From: version, Image: image}
		if slices.Contains(exclude, id) {
			row.Step, row.Reason, row.Boot = model.StepExcluded, "left out by the operator", m.Boot
		}
		if before != nil {
			carryOver(&row, before.Member(id), kind.UnitOn(before, id, m).Arrived)
		}
		all = append(all, row)
	}
	return byName(all, members)
}

// ServiceRows is like Rows for a service package. It returns one row per instance of each service.
func ServiceRows(a model.Archive, members map[string]model.Member, before *model.Upgrade, exclude []string, now string) (all []model.Progress) {
	for _, b := range a.Services {
		var rows []model.Progress
		for id, m := range members {
			in := m.Instance(b.Name)
			if in == nil || before != nil && !before.Options.Selects(id) {
				continue
			}
			row := model.Progress{ID: id, Service: b.Name, Step: model.StepWaiting, Since: now, From: in.Version, FromDeb: in.DebVersion, Image: in.Image}
			if slices.Contains(exclude, id) {
				row.Step, row.Reason, row.Boot = model.StepExcluded, "left out by the operator", m.Boot
			}
			if before != nil && before.Runs > 0 { // since the staging, the upgrade before it may have been rolled back
				if i := slices.IndexFunc(before.Members, func(p model.Progress) bool { return p.Key() == row.Key() }); i >= 0 {
					carryOver(&row, &before.Members[i], !kind.OfArchive(a).HasPackage || in.Image == b.Image)
				}
				if in.Image != b.Image && in.Version != b.Version { // it may have been adopted again since the last start
					row.From, row.FromDeb, row.Image = in.Version, in.DebVersion, in.Image
				}
			}
			rows = append(rows, row)
		}
		all = append(all, byName(rows, members)...)
	}
	return all
}

func byName(rows []model.Progress, members map[string]model.Member) []model.Progress {
	slices.SortFunc(rows, func(a, b model.Progress) int {
		return strings.Compare(members[a.ID].Name+a.ID, members[b.ID].Name+b.ID)
	})
	return rows
}

// carryOver carries a member's results from the previous run into row.
func carryOver(row, old *model.Progress, atTarget bool) {
	if old == nil {
		return
	}
	row.From, row.FromDeb, row.Image, row.Attempt, row.Before = old.From, old.FromDeb, old.Image, old.Attempt, old.Attempt
	if Finished(*old) && atTarget {
		row.Step, row.Since, row.Boot, row.Reason = old.Step, old.Since, old.Boot, old.Reason
		row.Claimed, row.Settled = old.Claimed, old.Settled
	}
}
