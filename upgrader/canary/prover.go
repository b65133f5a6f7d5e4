package canary

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/trial"
)

// Cluster is what a Prover asks of the member's place in the cluster.
type Cluster interface {
	// Propose commits a command and returns when it is applied here.
	Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error)
	// ReadIndex returns when the local records are as new as the cluster was at the call.
	ReadIndex(ctx context.Context) error
	// Call asks another member, or this one.
	Call(ctx context.Context, member, path string, in, out any) error
	// Handle answers such calls.
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
}

// Trials run other executables on copies of this member's records.
type Trials interface {
	Run(ctx context.Context, x trial.Executable, upgrade string) (trial.Result, error)
	Limit() time.Duration // for a run
}

// Config is what a Prover is made of.
type Config struct {
	Self    model.Member
	Cluster Cluster
	Records ledger.Log
	Trials  Trials
	// Kept returns the path of the executable with an image that this member ran before, or a
	// *binary.NotKeptError.
	Kept func(image string) (path string, err error)
	// Shapes are the types of what this version's API answers; nil: not told.
	Shapes func(context.Context) (map[string]string, error)
}

// Prover proves upgraded members, and answers for this one.
type Prover struct{ Config }

// New makes a Prover, and registers what it answers to other members.
func New(config Config) *Prover {
	p := &Prover{config}
	p.Cluster.Handle(pathWrite, p.answerWrite)
	p.Cluster.Handle(pathRead, p.answerRead)
	p.Cluster.Handle(pathShapes, p.answerShapes)
	p.Cluster.Handle(pathRollback, p.answerRollback)
	return p
}

// Prove finds out of a member that is done whether the new version works and whether the
// kept one reads what it has written, and records it. The error says that it could not be
// found out, which is tried again.
func (p *Prover) Prove(ctx context.Context, on ledger.Picture, member string) error {
	proof, note, err := p.prove(ctx, on, member)
	if err != nil {
		return err
	}
	now, err := ledger.Ledger{Records: p.Records}.Look()
	if err != nil {
		return err
	}
	if up := now.Upgrade; up != nil && up.SameRun(*on.Upgrade) && up.Proof != nil && up.Proof.Run == up.Runs {
		return nil // a leader before or after this one has proved it meanwhile
	}
	proof.At = ledger.Stamp()
	return p.propose(ctx, fsm.OpUpgradeProof, fsm.UpgradeProof{ID: on.Upgrade.ID, Note: note, Proof: proof})
}

func (p *Prover) prove(ctx context.Context, on ledger.Picture, member string) (proof model.Proof, note string, err error) {
	up, name := on.Upgrade, on.Members[member].Name
	var found, back []string
	var wrote, told string
	both, ctx := errgroup.WithContext(ctx) // the others wait for their turn meanwhile
	both.Go(func() (err error) {
		if found, wrote, err = p.Works(ctx, on, member); err != nil {
			return fmt.Errorf("prove that %s works: %w", on.Members[member].Version, err)
		}
		return nil
	})
	both.Go(func() (err error) {
		if back, told, err = p.Rollback(ctx, member, up); err != nil {
			return fmt.Errorf("prove that it can be rolled back: %w", err)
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
	return proof, wrote + "; " + told, nil
}

// Works has the member write, has another one read that, and compares the shapes of what
// the two versions answer. Findings are what does not work; told is what was tried.
func (p *Prover) Works(ctx context.Context, on ledger.Picture, member string) (findings []string, told string, err error) {
	var changed []string
	var compared bool
	var shapes errgroup.Group
	shapes.Go(func() (err error) {
		changed, compared, err = p.compareShapes(ctx, on, member)
		return err
	})
	findings, err = p.writeThrough(ctx, on, member)
	if err := cmp.Or(err, shapes.Wait()); err != nil {
		return nil, "", err
	}
	return append(findings, changed...), works(on, member, compared), nil
}

// callLimit is how long a member may take to answer.
const callLimit = 10 * time.Second

func (p *Prover) ask(ctx context.Context, member, path string, in, out any) error {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	return p.Cluster.Call(ctx, member, path, in, out)
}

func (p *Prover) propose(ctx context.Context, op fsm.Op, body any) error {
	return ledger.Ledger{Proposer: p.Cluster}.Propose(ctx, op, body)
}
