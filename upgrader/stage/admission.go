package stage

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/store/blob"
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
	if reasons := Refusals(p, a); len(reasons) > 0 {
		return &model.Problem{Kind: model.Refused, Messages: reasons}
	}
	return nil
}
