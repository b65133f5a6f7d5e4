package consensus

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"
)

// Compact truncates this member's log, including the entries that refer to package chunks. trailing is the
// number of recent entries to keep; if it is zero, only unapplied entries remain. If it is not zero, a leader
// also keeps the entries that a slow follower still needs, because a snapshot would resend every package.
// Compact is idempotent.
func (r *Raft) Compact(ctx context.Context, trailing uint64) error {
	r.compaction.Lock()
	defer r.compaction.Unlock()
	if trailing > 0 {
		last := r.raft.LastIndex()
		behind := last - r.followers.slowest(r.raft.CurrentTerm(), last)
		trailing = max(trailing, min(behind+trailing, trailingEntries))
	}
	if err := r.Engine.change(func(set *raft.ReloadableConfig) { set.TrailingLogs = trailing }); err != nil {
		return fmt.Errorf("compact the log: %w", err)
	}
	err := r.await(ctx, r.raft.Snapshot())
	if back := r.Engine.change(func(set *raft.ReloadableConfig) { set.TrailingLogs = trailingEntries }); err == nil {
		err = back
	}
	if err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return fmt.Errorf("compact the log: %w", err)
	}
	return nil
}
