package ledger

import (
	"context"
	"encoding/json"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
)

// Log gives access to a member's records and applied index.
type Log interface {
	Records
	// Applied returns the index of the last applied entry.
	Applied() uint64
	WaitApplied(ctx context.Context, index uint64) error
}

// Question identifies an upgrade in a call to another member. Index is the caller's applied index.
type Question struct {
	ID    string `json:"id"`
	Index uint64 `json:"index"`
}

// Ask returns a Question about up.
func Ask(l Log, up *model.Upgrade) Question { return Question{ID: up.ID, Index: l.Applied()} }

// catchUpLimit is how long the called member may take to reach the caller's index.
const catchUpLimit = 10 * time.Second

// Asked waits until l has reached the question's index, and returns the upgrade that it names.
func Asked(ctx context.Context, l Log, question json.RawMessage) (*model.Upgrade, error) {
	var q Question
	if err := json.Unmarshal(question, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the request: %v", err)
	}
	ctx, cancel := context.WithTimeout(ctx, catchUpLimit)
	defer cancel()
	if err := l.WaitApplied(ctx, q.Index); err != nil {
		return nil, model.Problemf(model.Unavailable, "%v", err)
	}
	p, err := Look(l)
	if err != nil {
		return nil, err
	}
	for _, up := range append(slices.Clone(p.Runs), p.OrRelease(p.Staged())) {
		if up != nil && up.ID == q.ID {
			return up, nil
		}
	}
	return nil, model.Problemf(model.Conflict, "this member has no record of upgrade %s", q.ID)
}
