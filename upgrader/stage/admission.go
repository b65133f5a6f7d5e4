package stage

import (
	"context"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
)

// The code in admission*.go decides whether a package may be staged. It checks the package itself, the
// members' versions, platforms and host resources.

// Members asks the members whether they can take a package.
type Members interface {
	// CanTake refuses a package that a member cannot take, for example for lack of space.
	CanTake(ctx context.Context, p ledger.Picture, a model.Archive) error
}

// Admission admits packages. It is safe for concurrent use.
type Admission struct {
	*node.Node
	Keys    *Keys
	Members Members
}

func (c *Admission) snapshot() (ledger.Picture, error) {
	p, err := c.Look()
	if err != nil {
		return p, err
	}
	return ledger.WithPast(c.Records, p, p.Above)
}

// Identify adds the details of an upload to its record. It fails unless the package is valid, and its signer is trusted.
func (c *Admission) Identify(ctx context.Context, spool *blob.Spool, a model.Archive) (model.Archive, error) {
	pkg, err := staging.OpenContext(ctx, spool, a.Size, c.Limits)
	if err != nil {
		return a, err
	}
	trust, err := c.Keys.Now()
	if err != nil {
		return a, err
	}
	facts, err := pkg.Verify(ctx, trust)
	if err != nil {
		return a, err
	}
	return withFacts(a, facts), nil
}

// Admit returns an error unless an identified package may be staged: it must suit each member's version and platform, and the
// members must be available. The members in exclude are skipped.
func (c *Admission) Admit(ctx context.Context, a model.Archive, exclude []string) (model.Archive, error) {
	p, err := c.snapshot()
	if err != nil {
		return a, err
	}
	if !a.OfServices() { // a service's data is its own record
		a.Migrations = MigrationsFor(p, a)
	}
	p = p.Without(exclude...)
	if err := checkCompatible(p, a); err != nil {
		return a, err
	}
	return a, c.Members.CanTake(ctx, p, a)
}

// withFacts returns a copy of the archive record a, with the details from its verified package.
func withFacts(a model.Archive, facts staging.Facts) model.Archive {
	a.Version, a.Images, a.CLIs = facts.Version, facts.Images, facts.CLIs
	a.Rules, a.Migrations = facts.Rules, facts.Migrations
	a.Service, a.Services = facts.Service, facts.Services
	if len(facts.Debs) > 0 {
		a.Hosts = &model.HostRun{Patch: true, Offline: true, Reboot: model.RebootIfNeeded}
	}
	return a
}

// checkCompatible refuses a package that the members may not be upgraded to.
func checkCompatible(p ledger.Picture, a model.Archive) error {
	if a.OfServices() && len(a.Migrations) > 0 && p.Cluster.Level < fsm.WayBackLevel {
		return model.Problemf(model.Refused, "the package of %s has migrations, which this cluster's protocol "+
			"level %d does not support: first complete an upgrade of theseusd to this release",
			a.Title(), p.Cluster.Level)
	}
	if reasons := Refusals(p, a); len(reasons) > 0 {
		return &model.Problem{Kind: model.Refused, Messages: reasons}
	}
	return checkOrderKnown(p, a)
}

// checkOrderKnown refuses a step between two versions of a service that the members of the cluster's protocol level
// would take for a step back.
func checkOrderKnown(p ledger.Picture, a model.Archive) error {
	if p.Cluster.Level >= fsm.WayBackLevel {
		return nil
	}
	for _, id := range slices.Sorted(maps.Keys(p.Members)) {
		for _, in := range p.Members[id].Services {
			if b := a.Build(in.Service); b != nil && manifest.Reordered(b.Version, in.Version) {
				return model.Problemf(model.Refused, "this cluster's protocol level %d does not know that "+
					"%s %s may follow %s: first complete an upgrade of theseusd to this release",
					p.Cluster.Level, b.Name, b.Version, in.Version)
			}
		}
	}
	return nil
}
