package stage

import (
	"context"
	"fmt"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// drop ends a staging if the member that receives the upload has been silent for too long.
func (a *Attester) drop(ctx context.Context, s *model.Staging) error {
	a.Log.Warn("cancelling staging: the receiving member does not answer", "receiver", s.Receiver, "digest", s.Archive.Digest)
	return a.Propose(ctx, fsm.OpStageDrop, fsm.StageRef{ID: s.ID})
}

func attested(members int) string {
	if members == 1 {
		return "1 member has checked its copy"
	}
	return fmt.Sprintf("%d members have checked their copies", members)
}

// commit turns a fully attested staging into the staged upgrade.
func (a *Attester) commit(ctx context.Context, p ledger.Picture) error {
	p, err := ledger.WithPast(a.Records, p, p.Above)
	if err != nil {
		return err
	}
	s := p.Staging
	now := ledger.Stamp()
	note := fmt.Sprintf("%s staged %s (sha256:%s) by %s: %s",
		now, s.Archive.Title(), s.Archive.Digest, s.Uploader, attested(len(s.Attests)))
	if len(s.Exclude) > 0 {
		note += "; left out: " + strings.Join(report.Names(p, s.Exclude), ", ")
	}
	transcript := []string{note}
	if dropped := a.dropped(ctx, s.Archive); dropped != "" {
		transcript = append(transcript, now+" "+dropped)
	}
	staged := model.Upgrade{
		ID: s.ID, Archive: s.Archive, From: p.Cluster.Version, Phase: model.PhaseStaged, By: s.Uploader,
		Options: model.Options{Exclude: s.Exclude}, Since: now, Staged: now,
		Transcript: transcript,
	}
	staged.Members = rollout.RowsOf(&staged, p.Members, p.Origin, s.Exclude, now)
	if !kind.Of(&staged).MovesCluster {
		staged.From = service.LowestVersion(staged.Members)
	}
	return a.Propose(ctx, fsm.OpStageCommit, fsm.StageCommit{ID: s.ID, Upgrade: staged})
}

// dropped describes the package's migrations that this cluster does not need, or returns "".
func (a *Attester) dropped(ctx context.Context, of model.Archive) string {
	if !kind.OfArchive(of).MovesCluster {
		return ""
	}
	a.Loop.Busy(AttestLimit)
	all, err := a.packageMigrations(ctx, of)
	if err != nil {
		return fmt.Sprintf("it is not known whether migrations of the package will be skipped: %v", err)
	}
	var names []string
	for _, m := range all {
		if of.Migration(m.Name) == nil {
			names = append(names, fmt.Sprintf("%s (%s)", m.Name, m.Phase))
		}
	}
	if len(names) == 0 {
		return ""
	}
	return "migrations of the package that are skipped: " + strings.Join(names, ", ") + ": the data has their form already"
}

// packageMigrations returns the migrations in the package's own manifest.
func (a *Attester) packageMigrations(ctx context.Context, of model.Archive) ([]model.Migration, error) {
	archive, err := a.Store.Archive(of.Digest)
	if err != nil {
		return nil, fmt.Errorf("open its copy of the archive: %w", err)
	}
	pkg, err := staging.OpenContext(ctx, archive, of.Size, a.Limits)
	if err != nil {
		return nil, err
	}
	proof, err := pkg.Proof()
	if err != nil {
		return nil, err
	}
	facts, err := proof.Verify(staging.Trust{AllowUnsigned: true}) // this copy is already attested
	return facts.Migrations, err
}
