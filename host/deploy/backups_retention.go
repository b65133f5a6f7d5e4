package deploy

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// KeptBackups is the number of a cluster's latest backups that are never deleted.
const KeptBackups = 10

// ClusterBackups holds the observations about the backups of one cluster of a service.
type ClusterBackups struct {
	Backups  []model.StoredBackup // of the hosts that have answered
	Versions []string             // that its hosts have now
	Needed   []string             // the paths that an open upgrade or an outage names
	// Unsettled is set if an upgrade or a migration is unfinished, or a host has not answered. The latest point of
	// no return is then not certain.
	Unsettled bool
}

// Surplus returns the backups that may be deleted. Missing observations never add to them.
func (c ClusterBackups) Surplus() (surplus []model.StoredBackup) {
	var counted []model.StoredBackup // newest first
	for _, b := range c.Backups {
		// Hosts that share the directory list the same backups.
		twice := slices.ContainsFunc(counted, func(other model.StoredBackup) bool { return other.Path == b.Path })
		if b.Reason != "" && b.Reason != model.BackupForRollback && !twice {
			counted = append(counted, b)
		}
	}
	slices.SortStableFunc(counted, func(a, b model.StoredBackup) int { return b.Time.Compare(a.Time) })
	points := c.beforeLatestPoint(counted)
	for i, b := range counted {
		kept := slices.Contains(points, b.Path) || slices.Contains(c.Needed, b.Path)
		if !kept && successors(b, counted[:i]) >= KeptBackups {
			surplus = append(surplus, b)
		}
	}
	return surplus
}

// successors counts the backups that are newer than b. A later time does not prove that, since a clock may be wrong.
func successors(b model.StoredBackup, later []model.StoredBackup) (n int) {
	for _, other := range later {
		if !manifest.Lower(other.Version, b.Version) {
			n++
		}
	}
	return n
}

// beforeLatestPoint returns the paths of the backups that may precede the latest point of no return.
//
// The cluster's history is too short to tell, so the versions do. A backup precedes a point if its step has no way
// back, and the cluster next had the step's target. The search ends at a point that all later versions confirm.
func (c ClusterBackups) beforeLatestPoint(newestFirst []model.StoredBackup) (paths []string) {
	next := c.Versions                // the versions that were seen next after a backup
	later := slices.Clone(c.Versions) // all that were seen after it
	for i, b := range newestFirst {
		arrived := func(version string) bool { return !manifest.Lower(version, b.Target) }
		behind := func(version string) bool { return manifest.Lower(version, b.Target) }
		if isOneWay(b) && slices.ContainsFunc(next, arrived) {
			paths = append(paths, b.Path)
			if !c.mayBeUnfinished(b) && !slices.ContainsFunc(later, behind) {
				return append(paths, earlierAttempts(b, newestFirst[i+1:])...)
			}
		}
		next = []string{b.Version}
		later = append(later, b.Version)
	}
	return paths
}

func isOneWay(b model.StoredBackup) bool {
	return b.OneWay || b.Reason == model.BackupForOutage || b.Reason == model.BackupForContract
}

// mayBeUnfinished reports whether the step after a backup may yet fail, or be undone.
func (c ClusterBackups) mayBeUnfinished(b model.StoredBackup) bool {
	notPassed := func(version string) bool { return !manifest.Lower(b.Target, version) }
	return c.Unsettled && slices.ContainsFunc(c.Versions, notPassed)
}

// earlierAttempts returns the older backups before the contract migrations of b's release. A failed attempt may have
// dropped data that b no longer has.
func earlierAttempts(b model.StoredBackup, older []model.StoredBackup) (paths []string) {
	if b.Reason != model.BackupForContract {
		return nil
	}
	for _, other := range older {
		if other.Reason == model.BackupForContract && other.Target == b.Target {
			paths = append(paths, other.Path)
		}
	}
	return paths
}
