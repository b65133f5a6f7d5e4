package consensus

import (
	"context"
	"errors"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
)

// RecoverHint is the remedy for a permanently lost quorum.
const RecoverHint = "if a majority is lost for good, recover the quorum (docs/recovery.md)"

// NoLeader returns the error for a request that needs a leader while there is none.
func NoLeader() error {
	return model.Problemf(model.Unavailable, "there is no leader: start the members that are down (`theseus system ha peers` lists all); "+RecoverHint)
}

// NotLeader returns the error for a leader-only request that reached another member.
func (r *Raft) NotLeader() error { return r.notLeaderOr(nil, raft.ErrNotLeader) }

// notLeaderOr returns a NotLeaderError if cause is one of Raft's leadership errors, and err otherwise.
func (r *Raft) notLeaderOr(err, cause error) error {
	for _, moved := range []error{raft.ErrNotLeader, raft.ErrLeader, raft.ErrLeadershipLost, raft.ErrEnqueueTimeout,
		raft.ErrLeadershipTransferInProgress, raft.ErrAbortedByRestore, raft.ErrRaftShutdown} {
		if errors.Is(cause, moved) {
			leader, _ := r.Leader()
			return &port.NotLeaderError{Leader: leader, InDoubt: !neverAppended(cause), Cause: cause}
		}
	}
	return err
}

// neverAppended reports whether Raft refused an entry before it reached any log (raft.go, api.go).
func neverAppended(cause error) bool {
	return errors.Is(cause, raft.ErrNotLeader) || errors.Is(cause, raft.ErrEnqueueTimeout) || errors.Is(cause, raft.ErrLeadershipTransferInProgress)
}

// AwaitLeader waits until a leader is known. A leader that is stepping down still reports itself as leader
// for a moment, so this member's own ID counts only while it is Leading.
func (r *Raft) AwaitLeader(ctx context.Context) (string, error) {
	for {
		changed := r.Leadership()
		if id, ok := r.Leader(); ok && (id != r.self.ID || r.Leading()) {
			return id, nil
		}
		select {
		case <-changed:
		case <-r.lifetime.Done():
			return "", model.Problemf(model.Unavailable, "this member is stopping")
		case <-ctx.Done():
			return "", NoLeader()
		}
	}
}
