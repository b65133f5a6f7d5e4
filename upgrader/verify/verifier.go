package verify

import (
	"context"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/report"
)

// Cluster is what a Verifier asks of the member's place in the cluster.
type Cluster interface {
	peer.Caller
	// ReadIndex returns when the local records are as new as the cluster was at the call.
	ReadIndex(ctx context.Context) error
	// Unable are the members that cannot do their part in the cluster, by id, with the reason.
	Unable() map[string]string
}

// Canary is written through one member and read through others.
type Canary interface {
	Write(ctx context.Context, member string, c model.Canary) error
	Read(ctx context.Context, member string) (model.Canary, error)
}

// Comparer compares the members' records.
type Comparer interface {
	Mark(ctx context.Context) (index uint64, err error)
	Digests(ctx context.Context, members []model.Member, index uint64) (map[string]string, error)
	Findings(members map[string]model.Member, digests map[string]string) []model.Finding
}

// Config is what a Verifier is made of.
type Config struct {
	Cluster  Cluster
	Records  ledger.Records
	Canary   Canary
	Comparer Comparer
	Services Services // nil: services are not verified
	Hosts    Hosts    // nil: their hosts are not
}

// Verifier verifies clusters.
type Verifier struct{ Config }

// PathStanding asks a member what it runs and whether it is well.
const PathStanding = "/upgrade/standing"

// Standing is a member's answer. A member of an earlier build answers to whether
// it is well, and says no more.
type Standing struct {
	peer.Health
	Version string `json:"version"`
	Lost    string `json:"lost"` // capabilities that the kept executable has and the running one has not
}

// Verify asks every member what it runs, observers too, and writes and reads
// through each. It also probes every adopted service. Nothing is changed but the canary.
func (v *Verifier) Verify(ctx context.Context) (model.VerifyReport, error) {
	if err := v.Cluster.ReadIndex(ctx); err != nil {
		return model.VerifyReport{}, err
	}
	p, err := (ledger.Ledger{Records: v.Records}).Look()
	if err != nil {
		return model.VerifyReport{}, err
	}
	if up := p.Record(); up != nil && up.Status() == "working" {
		return model.VerifyReport{}, model.Problemf(model.Conflict, "the upgrade to %s is in progress, and verifies every member itself: %s", up.Archive.Title(), report.StatusHint)
	}
	on := begin(v, p.Daemon())
	on.askAll(ctx)
	on.tryAll(ctx)
	on.compareRecords(ctx)
	if err := on.verifyServices(ctx, p.Upgrade); err != nil {
		return model.VerifyReport{}, err
	}
	if err := on.addIssues(); err != nil {
		return model.VerifyReport{}, err
	}
	return on.done(), nil
}
