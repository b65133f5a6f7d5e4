package drive

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// The paths of member-to-member requests.
const (
	pathDigest   = "/upgrade/digest"
	pathRecords  = "/records/digest"
	pathCompared = "/records/compared"
)

// recordsDigest is the digest of a member's records at an index. Only digests of the same scheme and build
// are compared, because another build may encode the same data differently.
type recordsDigest struct {
	Digest string `json:"digest"`
	Scheme int    `json:"scheme"`
	Image  string `json:"image"`
}

// recordsRequest asks for the digest of the records at an index. Marked means that the log entry at that
// index is an OpStateDigest.
type recordsRequest struct {
	Index  uint64 `json:"index"`
	Marked bool   `json:"marked"`
}

// resultResponse reports whether the member left service because of the result.
type resultResponse struct {
	Out bool `json:"out"`
}

func (c *Comparer) handleRecords(ctx context.Context, in json.RawMessage) (any, error) {
	var q recordsRequest
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the request: %v", err)
	}
	if err := c.Store.Fault(); err != nil {
		return nil, model.Problemf(model.Unavailable, "%v", err)
	}
	if !q.Marked {
		if err := c.Store.WantDigest(q.Index); err != nil {
			return nil, model.Problemf(model.Conflict, "digest the records at index %d: %w", q.Index, err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, CompareLimit)
	defer cancel()
	digest, err := c.digestAt(ctx, q.Index)
	if err != nil {
		return nil, model.Problemf(model.Conflict, "%v", err)
	}
	return recordsDigest{Digest: digest, Scheme: fsm.DigestScheme, Image: c.Self.Image}, nil
}

func (c *Comparer) handleResult(_ context.Context, in json.RawMessage) (any, error) {
	var r compared
	if err := json.Unmarshal(in, &r); err != nil {
		return nil, model.Problemf(model.Malformed, "read the result of the comparison: %v", err)
	}
	return resultResponse{Out: c.applyResult(r)}, nil
}

// applyResult stores a comparison's result for operators, and stops this member's store if its records differ
// from the majority's.
func (c *Comparer) applyResult(r compared) (out bool) {
	c.mu.Lock()
	c.differ = r.Differ
	c.mu.Unlock()
	again, listed := r.Outvoted[c.Self.ID]
	digest, known := c.Store.DigestAt(r.Index)
	if !listed || !known || slices.Contains(r.Majority, digest) || c.Store.Fault() != nil {
		return false
	}
	c.Store.Outvoted(r.Index, again)
	return true
}

type digestRequest struct {
	Index uint64 `json:"index"`
}

type digestResponse struct {
	Digest string `json:"digest"`
}

// handleDigest waits for the digest until the caller gives up.
func (c *Comparer) handleDigest(ctx context.Context, in json.RawMessage) (any, error) {
	var q digestRequest
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the request: %v", err)
	}
	digest, err := c.digestAt(ctx, q.Index)
	if err != nil {
		return nil, model.Problemf(model.Unavailable, "%v", err)
	}
	return digestResponse{Digest: digest}, nil
}

// maxDigestPoll caps the interval for polling a digest. Polling starts faster, because a small store takes a
// millisecond.
const maxDigestPoll = 5 * time.Millisecond

// digestAt waits for the digest of the records at an index.
func (c *Comparer) digestAt(ctx context.Context, index uint64) (string, error) {
	if err := c.Records.WaitApplied(ctx, index); err != nil {
		return "", err
	}
	for pause := time.Millisecond; ; pause = min(pause+pause/4, maxDigestPoll) {
		if digest, known := c.Store.DigestAt(index); known {
			return digest, nil
		}
		if !sleep.For(ctx, pause) {
			return "", fmt.Errorf("there is no digest of the records at index %d: %w", index, ctx.Err())
		}
	}
}
