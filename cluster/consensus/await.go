package consensus

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/model"
)

// AwaitApplied waits until the entry that the leader reported is applied locally. It fails if the log becomes
// unwritable.
func (r *Raft) AwaitApplied(ctx context.Context, w Word) error {
	if r.store.Applied() >= w.Index {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	learn(ctx, r, w)
	unusable, failure := r.Disk.state()
	go func() {
		select {
		case <-unusable:
			cancel()
		case <-ctx.Done():
		}
	}()
	err := r.store.WaitApplied(ctx, w.Index)
	if err != nil && failure == nil {
		_, failure = r.Disk.state()
	}
	if err != nil && failure != nil {
		return failure
	}
	return err
}

// CommitIndex returns the highest index that this member knows to be committed.
func (r *Raft) CommitIndex() uint64 { return r.raft.CommitIndex() }

// AwaitIndex waits until the store has applied everything up to an index. The store receives only commands
// and configurations, so AwaitIndex waits until the index is committed, and then until the last command or
// configuration up to it is applied.
func (r *Raft) AwaitIndex(ctx context.Context, w Word) error {
	if r.store.Applied() >= w.Index {
		return nil
	}
	if err := awaitCommitted(ctx, r, w); err != nil {
		return err
	}
	last, err := lastApplicable(r.logs, w.Index)
	if err != nil {
		return err
	}
	return r.store.WaitApplied(ctx, last)
}

// awaitCommitted waits until the local Raft knows that the index is committed, or a snapshot covers it. It
// polls, because Raft has no signal for this.
func awaitCommitted(ctx context.Context, r *Raft, w Word) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	known := learn(ctx, r, w)
	for pause := time.Millisecond; r.raft.CommitIndex() < w.Index && r.store.Applied() < w.Index; pause = min(pause+pause/8, heartbeatEvery) {
		select {
		case <-known:
			known = nil
		case <-time.After(pause):
		case <-r.lifetime.Done():
			return model.Problemf(model.Unavailable, "this member is stopping")
		case <-ctx.Done():
			return fmt.Errorf("wait for entry %d: %w", w.Index, ctx.Err())
		}
	}
	return nil
}

// lastApplicable returns the last command or configuration at or before index. An entry that is missing from
// the log was applied before it was compacted.
func lastApplicable(logs raft.LogStore, index uint64) (uint64, error) {
	for ; index > 0; index-- {
		var l raft.Log
		err := logs.GetLog(index, &l)
		if errors.Is(err, raft.ErrLogNotFound) || err == nil && (l.Type == raft.LogCommand || l.Type == raft.LogConfiguration) {
			return index, nil
		}
		if err != nil {
			return 0, fmt.Errorf("read entry %d of the log: %w", index, err)
		}
	}
	return 0, nil
}
