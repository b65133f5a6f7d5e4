package control

import (
	"context"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/report"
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

// meantServices returns the adopted and registered services, sorted. If name is that of a package, it returns only that one's.
func (v *Verifier) meantServices(p ledger.Picture, name string) ([]string, error) {
	var all []model.Instance
	for _, m := range p.Members {
		all = append(all, m.Services...)
	}
	pkg, _, _ := strings.Cut(name, "@")
	if pkg == target.Own {
		return nil, nil
	}
	if target.IsPackage(name) {
		releases, err := fsm.Find(v.Records, (*fsm.View).ServiceReleases, pkg)
		if err != nil {
			return nil, err
		}
		all = lists.Without(all, func(in model.Instance) bool {
			isPart := len(releases) > 0 && releases[0].Archive.Build(in.Service) != nil
			return in.Service != pkg && !isPart
		})
		if len(all) == 0 {
			return nil, model.Problemf(model.NotFound, "no host has a service %q: give a name from `theseus service list`", pkg)
		}
		if err := checkRunning(name, all); err != nil {
			return nil, err
		}
	}
	var names []string
	for _, in := range all {
		names = append(names, in.Service)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// refuseInProgress refuses a verification beside a run that is at work on the members, or on one of the services.
func refuseInProgress(p ledger.Picture, services []string) error {
	for _, up := range p.Runs {
		counts := up == p.Default()
		if p.Separate(up.Archive) {
			counts = slices.ContainsFunc(services, func(name string) bool { return up.Archive.Build(name) != nil })
		}
		if counts && up.Status() == "working" && !spec.Baking(up) {
			return model.Problemf(model.Conflict, "%s is in progress, and verifies every member itself: %s",
				kind.Of(up).Name(up.Archive), report.Hint(up))
		}
	}
	return nil
}
