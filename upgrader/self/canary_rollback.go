package self

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// pathRollback asks an upgraded member to test that its previous binary can read the new version's records.
const pathRollback = "/upgrade/prove-back"

// KeptReads tests whether this member's previous binary can read the current records. Findings mean that it
// cannot be rolled back; an error means that the test could not be run.
func (p *Canary) KeptReads(ctx context.Context, up *model.Upgrade) (findings []string, err error) {
	t, err := p.tryKept(ctx, up)
	return t.Findings, err
}

// tryKept runs the previous binary on a copy of the records.
func (p *Canary) tryKept(ctx context.Context, up *model.Upgrade) (t preflight.TrialResult, err error) {
	row := up.Member(p.Self.ID)
	if row == nil {
		return t, fmt.Errorf("check that the canary can be rolled back: %s does not take part in this upgrade", p.Self.Name)
	}
	if row.Image == p.Self.Image {
		return preflight.TrialResult{Note: "it runs the previous version"}, nil
	}
	kept, err := p.Own.Kept(row.Image)
	var gone *binary.NotKeptError
	switch {
	case errors.As(err, &gone):
		return preflight.TrialResult{Findings: []string{fmt.Sprintf("cannot be rolled back to %s: %v", row.From, gone)}}, nil
	case err != nil:
		return t, fmt.Errorf("check that the canary can be rolled back: %w", err)
	}
	if t, err = p.Trials.Run(ctx, Executable{Path: kept, Version: row.From, Image: row.Image}, up.ID); err != nil {
		return t, fmt.Errorf("check that the canary can be rolled back: %w", err)
	}
	for i, f := range t.Findings {
		t.Findings[i] = fmt.Sprintf("cannot be rolled back to %s: %s", row.From, f)
	}
	return t, nil
}

func (p *Canary) answerRollback(ctx context.Context, in json.RawMessage) (any, error) {
	up, err := ledger.Asked(ctx, p.Records, in)
	if err != nil {
		return nil, err
	}
	t, err := p.tryKept(ctx, up)
	for i, f := range t.Findings {
		t.Findings[i] = p.Self.Name + ": " + f
	}
	return t, err
}

// Rollback has a member test that it can be rolled back. Findings mean that it cannot; an error means that
// the test could not be run. summary describes the test.
func (p *Canary) Rollback(ctx context.Context, member string, up *model.Upgrade) (findings []string, summary string, err error) {
	ctx, cancel := context.WithTimeout(ctx, p.Trials.Limit())
	defer cancel()
	var t preflight.TrialResult
	if err := p.Cluster.Call(ctx, member, pathRollback, ledger.Ask(p.Records, up), &t); err != nil {
		return nil, "", err
	}
	return t.Findings, rollbackNote(t, up.From), nil
}

// rollbackNote describes the result of the trial run of the previous binary, whose version is from. If no
// command was replayed, the run has only read the records.
func rollbackNote(t preflight.TrialResult, from string) string {
	if t.Replayed == 0 && t.Note != "" {
		return fmt.Sprintf("the previous binary (%s) reads its records; whether it applies new commands identically is not proven, %s", from, t.Scope())
	}
	return fmt.Sprintf("rollback to %s is proven, %s", from, t.Scope())
}
