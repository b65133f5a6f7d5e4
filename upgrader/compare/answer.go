package compare

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// What members ask each other.
const (
	pathDigest   = "/upgrade/digest"
	pathRecords  = "/records/digest"
	pathCompared = "/records/compared"
)

// recordsDigest is that of a member's records at an index. Only digests of one scheme
// and one build are compared: another build may keep the same in another form.
type recordsDigest struct {
	Digest string `json:"digest"`
	Scheme int    `json:"scheme"`
	Image  string `json:"image"`
}

// recordsQuestion asks for the digest of the records at an index; marked: there is a
// mark in the log.
type recordsQuestion struct {
	Index  uint64 `json:"index"`
	Marked bool   `json:"marked"`
}

// comparedAnswer reports whether the member has left service for it.
type comparedAnswer struct {
	Out bool `json:"out"`
}

func (c *Comparer) answerRecords(ctx context.Context, in json.RawMessage) (any, error) {
	var q recordsQuestion
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "read the question: %v", err)
	}
	if err := c.Service.Fault(); err != nil {
		return nil, model.Problemf(model.Unavailable, "%v", err)
	}
	if !q.Marked {
		if err := c.Records.WantDigest(q.Index); err != nil {
			return nil, model.Problemf(model.Conflict, "digest the records at index %d: %w", q.Index, err)
		}
	}
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()
	digest, err := c.digestAt(ctx, q.Index)
	if err != nil {
		return nil, model.Problemf(model.Conflict, "%v", err)
	}
	return recordsDigest{Digest: digest, Scheme: fsm.DigestScheme, Image: c.Self.Image}, nil
}

func (c *Comparer) answerCompared(_ context.Context, in json.RawMessage) (any, error) {
	var r compared
	if err := json.Unmarshal(in, &r); err != nil {
		return nil, model.Problemf(model.Malformed, "read the result of the comparison: %v", err)
	}
	return comparedAnswer{Out: c.heed(r)}, nil
}

// heed keeps what came of a comparison for people, and stops this member's store if its
// records are those that differ from the majority's.
func (c *Comparer) heed(r compared) (out bool) {
	c.mu.Lock()
	c.differ = r.Differ
	c.mu.Unlock()
	again, meant := r.Outvoted[c.Self.ID]
	digest, known := c.Records.DigestAt(r.Index)
	if !meant || !known || slices.Contains(r.Majority, digest) || c.Service.Fault() != nil {
		return false
	}
	c.Service.Outvoted(r.Index, again)
	return true
}

type digestQuestion struct {
	Index uint64 `json:"index"`
}

type digestAnswer struct {
	Digest string `json:"digest"`
}

// answerDigest waits for as long as the asker does.
func (c *Comparer) answerDigest(ctx context.Context, in json.RawMessage) (any, error) {
	var q digestQuestion
	if err := json.Unmarshal(in, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "read the question: %v", err)
	}
	digest, err := c.digestAt(ctx, q.Index)
	if err != nil {
		return nil, model.Problemf(model.Unavailable, "%v", err)
	}
	return digestAnswer{Digest: digest}, nil
}

// digestedEvery is the longest time between looks whether a digest has been taken. The first looks come
// sooner, since small records take a millisecond.
const digestedEvery = 5 * time.Millisecond

// digestAt waits until the records are at an index and their digest is taken.
func (c *Comparer) digestAt(ctx context.Context, index uint64) (string, error) {
	if err := c.Records.WaitApplied(ctx, index); err != nil {
		return "", err
	}
	for pause := time.Millisecond; ; pause = min(pause+pause/4, digestedEvery) {
		if digest, known := c.Records.DigestAt(index); known {
			return digest, nil
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return "", fmt.Errorf("there is no digest of the records at index %d: %w", index, ctx.Err())
		}
	}
}
