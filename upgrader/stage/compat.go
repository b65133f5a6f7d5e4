package stage

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The code in compat*.go decides whether members may be upgraded to a package's version, given their
// platforms and the version rules. It is pure.

// Refusals returns the reasons, sorted by member name, why members may not be upgraded to this package.
// p.Past must be loaded if a member is above the cluster version.
func Refusals(p ledger.Picture, a model.Archive) []string {
	switch k := kind.OfArchive(a); {
	case k.HasPasses:
		left := func(o model.Outage) bool { return o.Package == a.Service && outage.Unfinished(&o, p.Members) }
		held := outage.WithHolds(&model.Upgrade{Archive: a}, p.Members, nil) != nil
		return service.Refusals(a, p.Members, held || slices.ContainsFunc(p.Outages(), left))
	case !k.HasPackage: // it has no version
		return nil
	}
	var reasons []string
	for _, m := range p.Members {
		if err := checkMember(p, m, a); err != nil {
			reasons = append(reasons, m.Name+": "+err.Error())
		}
	}
	if runsEverywhere(p, a) && p.Cluster.Version == a.Version && !bringsLacking(p, a) {
		reasons = append(reasons, "every member runs this build of "+a.Version+" already")
	}
	natural.Sort(reasons)
	return reasons
}

// runsEverywhere reports whether every member runs the package's build.
func runsEverywhere(p ledger.Picture, a model.Archive) bool {
	for _, m := range p.Members {
		if !a.RunsOn(m) {
			return false
		}
	}
	return true
}

// checkMember returns an error if a member may not be upgraded to this package. For a member that was
// upgraded by hand, the version rules start from the cluster version instead of the member's.
func checkMember(p ledger.Picture, m model.Member, a model.Archive) error {
	cluster := p.Cluster.Version
	if _, there := a.Images[m.Platform]; !there {
		return fmt.Errorf("the package holds no binary for %s: stage the release's full package, theseus-%s.zip, "+
			"or build one with --bin %s=DIR", m.Platform, a.Version, m.Platform)
	}
	from, ahead := m.Version, ""
	switch {
	case a.MislabelledOn(m):
		return errors.New(rollout.Mislabel(m, a))
	case a.RunsOn(m) && cluster == a.Version:
		return nil
	case release.Older(a.Version, cluster) && bringsLacking(p, a):
		return nil // it may be staged for its migrations, and is never started; see rollout.OnlyMigrates
	case a.RunsOn(m):
		from, ahead = cluster, "it runs this build already, but the cluster cannot be upgraded to it: "
	case release.Same(m.Version, a.Version) && (ownBuild(p, a) || release.Decide(cluster, a.Version, VersionRules(a)).Allowed):
		return nil // this package returns the member to the build that the others run
	case p.RolledBack(m):
		var image string
		if from, image = p.Origin(m); image == a.Images[m.Platform] {
			return nil // the cluster's own package restores the member's original binary
		}
	}
	rules := VersionRules(a)
	rules.Installed = runsEverywhere(p, a) // as after old data was converted, which leaves the cluster version behind
	if v := release.Decide(from, a.Version, rules); !v.Allowed {
		return errors.New(ahead + v.Reason)
	}
	return nil
}

// ownBuild reports whether a package holds the cluster's current build: the last upgrade installed it, or at
// least half of the members run it. Any other build of the same version is a rebuilt package.
//
// The cluster's own package may be staged again, to repair a member whose binary was replaced by hand.
func ownBuild(p ledger.Picture, a model.Archive) bool {
	if !release.Same(p.Cluster.Version, a.Version) {
		return false
	}
	for _, up := range []*model.Upgrade{p.Own(), p.Release} {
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
