package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
)

// ReadIndex waits until the local store has every commit from before the call, which makes a following read
// linearizable. Concurrent callers share one request to the leader, sent after they all arrived.
func (n *Node) ReadIndex(ctx context.Context) error {
	ctx, span := trace.Start(ctx, trace.Internal, "read consistently")
	_, err := n.reads.ask(ctx)
	span.Done(err)
	if errors.Is(err, context.DeadlineExceeded) && model.KindOf(err) == "" {
		return model.Problemf(model.Unavailable, "read consistently: no answer in time: %w", err)
	}
	return err
}

// readLimit returns a timeout slightly shorter than the callers', so that the shared request fails first
// and the callers get the cause of the delay, not a bare timeout.
func (n *Node) readLimit() time.Duration { return n.router.limit() - 500*time.Millisecond }

// catchUp gets the leader's commit index and waits until the store has applied it.
func (n *Node) catchUp() (committed logPosition, err error) {
	var by string
	ctx, cancel := context.WithTimeout(n.lifetime, n.readLimit())
	defer cancel()
	err = n.router.read(ctx, "read consistently", func(ctx context.Context, leader string) (err error) {
		by = leader
		committed, err = n.committedBy(ctx, leader)
		return err
	})
	if n.lifetime.Err() != nil {
		return committed, model.Problemf(model.Unavailable, "read consistently: this member is stopping")
	}
	if err != nil {
		return committed, err
	}
	if err := n.raft.AwaitIndex(ctx, consensus.Word{Leader: by, Term: committed.Term, Index: committed.Index}); err != nil {
		return committed, model.Problemf(model.Unavailable, "read consistently: this member lags behind: %w", err)
	}
	return committed, nil
}

// committedBy asks the presumed leader for its commit index.
func (n *Node) committedBy(ctx context.Context, leader string) (committed logPosition, err error) {
	if leader == n.Self.ID {
		return n.leaderReads.ask(ctx)
	}
	err = n.calls.Call(ctx, leader, pathReadIndex, struct{}{}, &committed)
	return committed, err
}

// logPosition is an index of the log.
type logPosition struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term,omitempty"` // the entry's term
}

func (n *Node) answerReadIndex(ctx context.Context, peer string, _ []byte) (any, error) {
	committed, err := n.leaderReads.ask(ctx)
	n.raft.Hurry(peer)
	return committed, err
}

// readHere returns the commit index after confirming that this member was the leader when it read it.
//
// raft.VerifyLeader is not enough. It counts heartbeat responses that were already in flight (notifyAll in
// raft's replication.go), and a leader that was suspended finds such responses in its sockets. So the voters
// are asked for their terms. Electing a new leader requires a majority to store a later term first. If a
// majority that was asked after the read began knows no later term, no other leader had been elected or had
// committed anything.
//
// Reads can share a round only if they all began before the voters were asked. A read that arrives during a
// round waits for the next. Otherwise a suspended leader could give it a stale index.
func (n *Node) readHere() (logPosition, error) {
	ctx, cancel := context.WithTimeout(n.lifetime, n.readLimit())
	defer cancel()
	term, leading := n.raft.LeadingTerm()
	if !leading {
		return logPosition{}, n.raft.NotLeader()
	}
	index := n.raft.CommitIndex()
	if err := n.confirmTerm(ctx, term); err != nil {
		return logPosition{}, err
	}
	return logPosition{Index: index, Term: term}, nil // a leader has committed a barrier, so the entry at its commit index is from its own term
}

// awaitMember waits until another member has applied everything committed so far.
func (n *Node) awaitMember(ctx context.Context, id string) error {
	n.raft.Hurry(id)
	return n.calls.Call(ctx, id, pathAwait, logPosition{Index: n.raft.CommitIndex()}, nil)
}

func (n *Node) answerAwait(ctx context.Context, _ string, r logPosition) (any, error) {
	return struct{}{}, n.raft.AwaitIndex(ctx, consensus.Word{Index: r.Index})
}
