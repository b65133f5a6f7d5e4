package service

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// This file decides whether services may return to an earlier release. Package fsm applies the log by these rules.

// ReturnTo returns the archive of a run that returns to a package. Such a run changes only code.
func ReturnTo(a model.Archive) model.Archive {
	to := model.Archive{Version: a.Version, Service: a.Service, Return: true}
	if a.Rules != nil && len(a.Rules.Companions) > 0 {
		to.Rules = &model.Rules{Companions: a.Rules.Companions}
	}
	for _, b := range a.Services {
		commands := b.Commands
		b.From, b.Rollback, b.Commands = "", model.RollbackAlways, nil
		for _, c := range commands {
			if c != string(manifest.Backup) && c != string(manifest.Finalize) {
				b.Commands = append(b.Commands, c)
			}
		}
		to.Services = append(to.Services, b)
	}
	return to
}

// SameRelease reports whether two archives have the same trees.
func SameRelease(a, b model.Archive) bool {
	return slices.EqualFunc(a.Services, b.Services, func(x, y model.ServiceBuild) bool { return x.Image == y.Image })
}

// HasVersion reports whether an operator means an archive by a version.
func HasVersion(a model.Archive, version string) bool {
	bare := func(version string) string { return strings.TrimPrefix(version, "v") }
	return bare(version) == bare(a.Version) || version == a.Label()
}

// Misfit returns why the data of an instance may not fit the release that an archive returns to, or "" if it fits.
func Misfit(to model.Archive, releases []model.ServiceRelease, in model.Instance) string {
	isTarget := func(r model.ServiceRelease) bool {
		return r.Archive.Service == to.Service && SameRelease(r.Archive, to)
	}
	var data []model.ReleaseData
	if i := slices.IndexFunc(releases, isTarget); i >= 0 {
		data = releases[i].Data
	}
	place := DataPlace(in.Service, in.Cluster)
	i := slices.IndexFunc(data, func(d model.ReleaseData) bool { return d.Service == in.Service && d.Cluster == in.Cluster })
	switch {
	case i < 0:
		return fmt.Sprintf("it is not on record what the data of %s has been through since %s", place, to.Version)
	case data[i].Change == "" && IsForeign(releases, in):
		return fmt.Sprintf("the data of %s may no longer fit %s: %s", place, to.Version, ForeignText(in))
	case data[i].Change == "":
		return ""
	}
	backup := "Theseus has no backup from before that"
	if data[i].Backup != "" {
		backup = "the backup from before that is " + data[i].Backup
	}
	return fmt.Sprintf("the data of %s may no longer fit %s: %s; %s", place, to.Version, data[i].Change, backup)
}

// IsForeign reports whether an instance has a version that no upgrade on record has brought, as after a new adoption.
func IsForeign(releases []model.ServiceRelease, in model.Instance) bool {
	return !slices.ContainsFunc(releases, func(r model.ServiceRelease) bool {
		b := r.Archive.Build(in.Service)
		leadsToIt := slices.ContainsFunc(r.Data, func(d model.ReleaseData) bool { return slices.Contains(d.Next, in.Image) })
		return b != nil && b.Version == in.Version || leadsToIt
	})
}

// ForeignText describes such an instance as a change of the data.
func ForeignText(in model.Instance) string {
	return in.Service + " " + in.Version + " has come without an upgrade on record"
}

// FirstMisfit is Misfit for the instances in the rows of a return.
func FirstMisfit(up *model.Upgrade, releases []model.ServiceRelease, members map[string]model.Member) string {
	for _, row := range up.Members {
		in := members[row.ID].Instance(row.Service)
		if in == nil {
			continue
		}
		if why := Misfit(up.Archive, releases, *in); why != "" {
			return why
		}
	}
	return ""
}

// returnRefusal is Refusal for a return.
func returnRefusal(b model.ServiceBuild, in model.Instance) string {
	const remedy = "choose another version, or leave that host out with --on"
	switch {
	case manifest.Lower(in.Version, b.Version):
		return fmt.Sprintf("%s %s is later than %s, which runs there: ship its package, so that its migrations run",
			b.Name, b.Version, in.Version)
	case !slices.Contains(in.Earlier, model.ShortImage(b.Image)):
		return fmt.Sprintf("it does not keep the files of %s %s: %s", b.Name, b.Version, remedy)
	}
	return ""
}

// EarlierReleases returns the releases that some instance has left behind, in their order. It judges a return of all hosts by
// the records alone.
func EarlierReleases(releases []model.ServiceRelease, members map[string]model.Member) (all []model.EarlierRelease) {
	hosts := byName(members)
	for _, r := range releases {
		one := model.EarlierRelease{Package: r.Archive.Service, Version: r.Archive.Label()}
		isLeft := false
		for _, m := range hosts {
			for _, in := range m.Services {
				b := r.Archive.Build(in.Service)
				if b == nil {
					continue
				}
				isLeft = isLeft || in.Image != b.Image && !manifest.Lower(in.Version, b.Version)
				if why := Refusal(r.Archive, in.Service, m.Platform, in); why != "" && one.Refusal == "" {
					one.Refusal = m.Name + ": " + why
				}
				if one.Refusal == "" {
					one.Refusal = Misfit(r.Archive, releases, in)
				}
			}
		}
		hasNewerBuild := func(newer model.ServiceRelease) bool { return HasVersion(newer.Archive, one.Version) }
		if isLeft && SameRelease(releases[slices.IndexFunc(releases, hasNewerBuild)].Archive, r.Archive) {
			all = append(all, one)
		}
	}
	return all
}

// Returnable returns the versions of those releases that nothing refuses.
func Returnable(all []model.EarlierRelease) (versions []string) {
	for _, r := range all {
		if r.Refusal == "" {
			versions = append(versions, r.Version)
		}
	}
	return versions
}
