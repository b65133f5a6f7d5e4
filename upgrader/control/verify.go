package control

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/peer"
)

// The code in verify*.go checks every member of a cluster at rest: its version and image, a write and a
// read through it, and its records. Operators run it after an upgrade or at any other time. It
// writes only the canary record.

// VerifyCanary writes a test record through one member and reads it through others.
type VerifyCanary interface {
	Write(ctx context.Context, member string, c model.Canary) error
	Read(ctx context.Context, member string) (model.Canary, error)
}

// Verifier verifies clusters.
type Verifier struct {
	*node.Node
	Canary   VerifyCanary
	Comparer *drive.Comparer
	Services VerifyServices // nil skips the services
}

// PathStanding asks a member for its version and health.
const PathStanding = "/upgrade/standing"

// Standing is the response to PathStanding.
type Standing struct {
	peer.Health
	Version string `json:"version"`
	Lost    string `json:"lost"` // capabilities that the previous binary has and the running one lacks
}

// Verify reports every member, including observers, that runs an unexpected version or fails a write and a
// read. It also probes every adopted service, or those of the package that ctx names. It changes only the canary record.
func (v *Verifier) Verify(ctx context.Context) (model.VerifyReport, error) {
	if err := v.Cluster.ReadIndex(ctx); err != nil {
		return model.VerifyReport{}, err
	}
	p, err := v.Look()
	if err != nil {
		return model.VerifyReport{}, err
	}
	services, err := v.meantServices(p, target.Name(ctx))
	if err != nil {
		return model.VerifyReport{}, err
	}
	if err := refuseInProgress(p, services); err != nil {
		return model.VerifyReport{}, err
	}
	own := p // a failure in another run says nothing about Theseus
	own.Runs = lists.Without(p.Runs, func(up *model.Upgrade) bool { return !kind.Of(up).MovesCluster })
	// A service's run is left out, but its halted outage explains the instances that are held.
	own.ServiceData.Outages = slices.DeleteFunc(p.Outages(), func(o model.Outage) bool { return !o.Halted })
	if target.IsPackage(target.Name(ctx)) {
		own = onlyServices(own, services)
	}
	on := newVerification(v, own)
	on.askAll(ctx)
	on.probeAll(ctx)
	on.compareRecords(ctx)
	if err := on.verifyServices(ctx, p, services); err != nil {
		return model.VerifyReport{}, err
	}
	if err := on.addIssues(); err != nil {
		return model.VerifyReport{}, err
	}
	return on.done(), nil
}
