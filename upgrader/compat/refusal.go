package compat

import (
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/policy"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Refusals are why members may not go to this archive, by name. p needs Past if a member is above the cluster.
func Refusals(p ledger.Picture, a model.Archive) []string {
	if a.OfServices() {
		return pass.Refusals(a, p.Members)
	}
	var reasons []string
	ahead := 0
	for _, m := range p.Members {
		if a.RunsOn(m) {
			ahead++
		}
		if why := refusal(p, m, a); why != "" {
			reasons = append(reasons, m.Name+": "+why)
		}
	}
	if ahead == len(p.Members) && p.Cluster.Version == a.Version {
		reasons = append(reasons, "every member runs this build of "+a.Version+" already")
	}
	slices.Sort(reasons)
	return reasons
}

// refusal is why a member may not go to this archive, or "". One that was brought
// there by hand opens no way that the cluster could not go.
func refusal(p ledger.Picture, m model.Member, a model.Archive) string {
	cluster := p.Cluster.Version
	if _, there := a.Images[m.Platform]; !there {
		return fmt.Sprintf("the archive holds no binary for %s: build it with --bin %s=DIR", m.Platform, m.Platform)
	}
	from, ahead := m.Version, ""
	switch {
	case a.MislabelledOn(m):
		return rollout.Mislabel(m, a)
	case a.RunsOn(m) && cluster == a.Version:
		return ""
	case a.RunsOn(m):
		from, ahead = cluster, "it runs this build already, but the cluster cannot be upgraded to it: "
	case policy.Same(m.Version, a.Version) && (ownBuild(p, a) || policy.Decide(cluster, a.Version, Rules(a)).Allowed):
		return "" // somebody put it on another build: it comes to the one of the others
	case p.RolledBack(m):
		var image string
		if from, image = p.Origin(m); image == a.Images[m.Platform] {
			return "" // the cluster's own package reverts it again
		}
	}
	if v := policy.Decide(from, a.Version, Rules(a)); !v.Allowed {
		return ahead + v.Reason
	}
	return ""
}

// ownBuild reports whether an archive holds the build that the cluster is at: the last
// upgrade brought it, or at least half of the members run it. Any other build of the same
// version is a rebuilt package.
//
// A member whose binary was replaced by hand may run another build of the version that the
// others run. The package of that version brings it back to theirs, and moves nobody else.
func ownBuild(p ledger.Picture, a model.Archive) bool {
	if !policy.Same(p.Cluster.Version, a.Version) {
		return false
	}
	for _, up := range []*model.Upgrade{p.Upgrade, p.Release} {
		if up != nil && up.Completed && maps.Equal(up.Archive.Images, a.Images) {
			return true
		}
	}
	running := 0
	for _, m := range p.Members {
		if a.RunsOn(m) {
			running++
		}
	}
	return 2*running >= len(p.Members)
}
