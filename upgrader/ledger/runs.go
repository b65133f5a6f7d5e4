package ledger

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
)

// This file chooses among the runs of a Picture. Each choice is nil if no run fits.

// RunsAndRelease returns a new list of every run that may have a turn.
func (p Picture) RunsAndRelease() []*model.Upgrade {
	all := slices.Clone(p.Runs)
	if p.Release != nil {
		all = append(all, p.Release)
	}
	return all
}

func firstOf(runs []*model.Upgrade, fits func(*model.Upgrade) bool) *model.Upgrade {
	if i := slices.IndexFunc(runs, fits); i >= 0 {
		return runs[i]
	}
	return nil
}

// ByID returns the run or release with that ID.
func (p Picture) ByID(id string) *model.Upgrade {
	return firstOf(p.RunsAndRelease(), func(up *model.Upgrade) bool { return up.ID == id })
}

// Beside returns the runs on record other than up, which may be nil.
func (p Picture) Beside(up *model.Upgrade) []*model.Upgrade {
	return lists.Without(p.Runs, func(other *model.Upgrade) bool { return up != nil && other.ID == up.ID })
}

// JobOf returns the current migration job of a run, which may be nil.
func (p Picture) JobOf(up *model.Upgrade) *model.Job {
	if up == nil {
		return nil
	}
	return p.Jobs[up.ID]
}

// Default returns the run that a read without a name means: that of the staged package of Theseus, or else the newest open
// upgrade of a service, or else the newest run.
func (p Picture) Default() *model.Upgrade {
	if len(p.Runs) == 0 {
		return nil
	}
	isOpen := func(up *model.Upgrade) bool { return p.Separate(up.Archive) && !up.Completed }
	return cmp.Or(p.Staged(), firstOf(p.Runs, isOpen), p.Runs[0])
}

// Separate reports whether a package has an upgrade of its own, beside those of other names.
func (p Picture) Separate(a model.Archive) bool { return fsm.Separate(p.Cluster.Level, a) }

// Namesakes returns the upgrades on record that have the name of a package of services, newest first.
func (p Picture) Namesakes(a model.Archive) []*model.Upgrade {
	return lists.Without(p.Runs, func(up *model.Upgrade) bool { return !kind.Ships(up.Archive) || !up.Archive.SharesName(a) })
}

// WithDigest returns the run on record that has the package with that digest.
func (p Picture) WithDigest(digest string) *model.Upgrade {
	return firstOf(p.Runs, func(up *model.Upgrade) bool { return up.Archive.Digest == digest })
}

// Staged returns the run in the place of the staged package. A separate upgrade is not there.
func (p Picture) Staged() *model.Upgrade {
	return firstOf(p.Runs, func(up *model.Upgrade) bool { return !fsm.Keyed(p.Cluster.Level, up) })
}

// OfService returns the open upgrade of a service that has begun, or else its newest upgrade or restart.
func (p Picture) OfService(name string) *model.Upgrade {
	has := func(up *model.Upgrade) bool { return up.Archive.Build(name) != nil }
	isBegun := func(up *model.Upgrade) bool { return has(up) && kind.Ships(up.Archive) && up.Runs > 0 && !up.Completed }
	return cmp.Or(firstOf(p.Runs, isBegun), firstOf(p.Runs, has))
}

// OrRelease returns up, unless that is nil. If nothing is being staged in its place, it then returns the release, with which
// members may have to catch up.
func (p Picture) OrRelease(up *model.Upgrade) *model.Upgrade {
	if up == nil && (p.Staging == nil || p.Separate(p.Staging.Archive)) {
		return p.Release
	}
	return up
}

// Own returns the upgrade of Theseus among the runs.
func (p Picture) Own() *model.Upgrade {
	return firstOf(p.Runs, func(up *model.Upgrade) bool { return kind.Of(up).MovesCluster })
}

// OwnStaging returns the staging, if it is that of a package of Theseus.
func (p Picture) OwnStaging() *model.Staging {
	if p.Staging == nil || !kind.OfArchive(p.Staging.Archive).MovesCluster {
		return nil
	}
	return p.Staging
}

// OwnOrRelease is like OrRelease for the upgrade of Theseus. The staging of another package does not hide the release.
func (p Picture) OwnOrRelease() *model.Upgrade {
	p.Staging = p.OwnStaging()
	return p.OrRelease(p.Own())
}
