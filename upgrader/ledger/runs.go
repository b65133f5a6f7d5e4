package ledger

import (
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

// Default returns the run that a request without a name means.
func (p Picture) Default() *model.Upgrade {
	if len(p.Runs) == 0 {
		return nil
	}
	return p.Runs[0]
}

// Staged returns the run of the staged package.
func (p Picture) Staged() *model.Upgrade {
	return firstOf(p.Runs, func(up *model.Upgrade) bool { return !fsm.Keyed(p.Cluster.Level, up) })
}

// OfService returns the upgrade of a service, or else its restart.
func (p Picture) OfService(name string) *model.Upgrade {
	return firstOf(p.Runs, func(up *model.Upgrade) bool { return up.Archive.Build(name) != nil })
}

// OrRelease returns up, unless that is nil. If nothing is being staged, it then returns the release, with which
// members may have to catch up.
func (p Picture) OrRelease(up *model.Upgrade) *model.Upgrade {
	if up == nil && p.Staging == nil {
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
