package self

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// The code in canary*.go tests, on the first upgraded member, that the new version works and can still be
// rolled back. A write through the member must be readable through another one, its API must still
// serve clients of the previous version, and the previous binary must be able to read its records.
// At the end of the upgrade, every member also writes and reads through itself.
//
// The package only records the proof; rollout acts on it.

// Canary runs the canary test on upgraded members, and handles the test's requests to this member.
type Canary struct {
	*node.Node
	Own    *binary.Own
	Trials *TrialRunner
	// Shapes, if set, returns the types of this version's API responses.
	Shapes func(context.Context) (map[string]string, error)
}

// listen registers the handlers for calls from other members.
func (p *Canary) listen() {
	p.Cluster.Handle(pathWrite, p.answerWrite)
	p.Cluster.Handle(pathRead, p.answerRead)
	p.Cluster.Handle(pathShapes, p.answerShapes)
	p.Cluster.Handle(pathRollback, p.answerRollback)
}

// Prove tests on an upgraded member that the new version works and that the previous binary can read its
// records, and records the result. An error means that the test could not be run, and must be retried.
func (p *Canary) Prove(ctx context.Context, on ledger.Picture, up *model.Upgrade, member string) error {
	proof, note, err := p.prove(ctx, on, up, member)
	if err != nil {
		return err
	}
	now, err := p.Look()
	if err != nil {
		return err
	}
	if run := now.ByID(up.ID); run != nil && run.SameRun(*up) && run.Proof != nil && run.Proof.Run == run.Runs {
		return nil // another leader has recorded a result meanwhile
	}
	proof.At = ledger.Stamp()
	return p.Propose(ctx, fsm.OpUpgradeProof, fsm.UpgradeProof{ID: up.ID, Note: note, Proof: proof})
}

func (p *Canary) prove(ctx context.Context, on ledger.Picture, up *model.Upgrade,
	member string) (proof model.Proof, note string, err error) {
	name := on.Members[member].Name
	var found, back []string
	var wrote, summary string
	both, ctx := errgroup.WithContext(ctx) // in parallel, since the other members wait for their turns
	both.Go(func() (err error) {
		if found, wrote, err = p.Works(ctx, on, up, member); err != nil {
			return fmt.Errorf("verify that %s works: %w", on.Members[member].Version, err)
		}
		return nil
	})
	both.Go(func() (err error) {
		if back, summary, err = p.Rollback(ctx, member, up); err != nil {
			return fmt.Errorf("check that the canary can be rolled back: %w", err)
		}
		return nil
	})
	if err := both.Wait(); err != nil {
		return proof, "", err
	}
	proof = model.Proof{Run: up.Runs, Member: member, Findings: append(found, back...), Unfit: len(found) > 0 && len(back) == 0}
	if len(proof.Findings) > 0 {
		return proof, name + ": problems found after its upgrade: " + strings.Join(proof.Findings, "; "), nil
	}
	return proof, wrote + "; " + summary, nil
}

// Works tests an upgraded member: it writes through that member, reads through another one, and compares the
// API response types of the two versions. It returns the failures, and a summary of the tests.
func (p *Canary) Works(ctx context.Context, on ledger.Picture, up *model.Upgrade,
	member string) (findings []string, summary string, err error) {
	var changed []string
	var compared bool
	var shapes errgroup.Group
	shapes.Go(func() (err error) {
		changed, compared, err = p.compareShapes(ctx, on, up, member)
		return err
	})
	findings, err = p.writeThrough(ctx, on, up, member)
	if err := cmp.Or(err, shapes.Wait()); err != nil {
		return nil, "", err
	}
	return append(findings, changed...), passedNote(on, up, member, compared), nil
}

// canaryCallLimit is how long a member may take to answer.
const canaryCallLimit = 10 * time.Second

func (p *Canary) ask(ctx context.Context, member, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, canaryCallLimit)
	defer cancel()
	return p.Cluster.Call(ctx, member, path, in, out)
}
