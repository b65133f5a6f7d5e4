package cluster

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Propose commits a command through the leader, and returns its answer once it is applied locally. It waits
// up to ten seconds for a leader. An operator's command fails immediately if there has been no leader for
// longer than that. A repeated command has the same request ID, so it gets the same answer and is not applied
// twice.
func (n *Node) Propose(ctx context.Context, command fsm.Command) (_ fsm.Answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, n.router.limit())
	defer cancel()
	if dropped(command) {
		return fsm.Answer{}, nil
	}
	what := fmt.Sprintf("commit %s", command.Op)
	ctx, span := trace.Start(ctx, trace.Internal, what)
	defer func() { span.Done(err) }()
	if why := n.raft.Disk.Failure(); why != nil {
		return fsm.Answer{}, consensus.Unable(what, why)
	}
	if _, some := ActorOf(ctx); some { // fail fast only for users' commands; internal ones can wait for a leader
		if why := n.noLeaderForLong(); why != "" {
			return fsm.Answer{}, model.Problemf(model.Unavailable, "%s: %s", what, why)
		}
	}
	given, err := n.withActor(ctx, command)
	if err != nil {
		return fsm.Answer{}, err
	}
	a, committed, err := n.appendProposal(ctx, proposal{what: what, data: encoded(given)})
	if err != nil {
		return fsm.Answer{}, err
	}
	if err := n.raft.AwaitApplied(ctx, committed); err != nil {
		if fault := n.Store.Fault(); fault != nil {
			return a, consensus.Stopped(fault)
		}
		return a, model.Problemf(model.Unavailable, "%s: the command is committed, but this member did not apply it in time: %w", what, err)
	}
	if given.Op != command.Op { // it is a user's command, and not only a step towards one
		return a, settleConfirmation(ctx, a)
	}
	return a, nil
}

// chunkTimeout replaces holdLimit for package chunks. No user waits for a single chunk, and an upload must
// survive two leader changes in a busy cluster.
const chunkTimeout = 30 * time.Second

// ProposeChunk commits a chunk of a package, without waiting for it to be applied locally. It is idempotent.
func (n *Node) ProposeChunk(ctx context.Context, chunk fsm.Chunk) error {
	packed, err := n.raft.Chunks.Pack(chunk) // before the deadline begins: the first call reads the whole previous package
	if err != nil && chunk.Number == 0 {
		n.Log.Warn("sending the whole package instead of its changes", "reason", err)
	}
	ctx, cancel := context.WithTimeout(trace.Unrecorded(ctx), max(chunkTimeout, n.router.limit()))
	defer cancel()
	what := fmt.Sprintf("commit chunk %d of package %x", chunk.Number, chunk.Digest)
	_, _, err = n.appendProposal(ctx, proposal{what: what, data: fsm.EncodeChunk(chunk), packed: packed})
	return err
}

// proposalReply is the leader's response to a proposal.
type proposalReply struct {
	fsm.Answer
	Term      uint64 `json:"term,omitempty"`      // the leader's term
	ExpiredAt uint64 `json:"expiredAt,omitempty"` // if not 0, the proposal expired at this commit index and was not appended
}

func (n *Node) appendProposal(ctx context.Context, p proposal) (fsm.Answer, consensus.Word, error) {
	var r proposalReply
	var by string
	p.Node = n
	err := n.router.write(ctx, p.what, func(ctx context.Context, leader string) (err error) {
		by = leader
		r, err = p.attempt(ctx, leader)
		return err
	})
	return r.Answer, consensus.Word{Leader: by, Term: r.Term, Index: r.Index}, err
}

// applyHere appends a member's proposal if this member is the leader. The proposal's age is counted from the
// log index in after. packed is the packed form of a chunk, or nil.
func (n *Node) applyHere(ctx context.Context, from string, after uint64, data, packed []byte) (proposalReply, error) {
	if !n.raft.Leading() {
		return proposalReply{}, n.raft.NotLeader()
	}
	entry, err := n.admit(ctx, from, data)
	if errors.Is(err, fsm.ErrGate) && n.raft.AwaitIndex(ctx, consensus.Word{Index: n.raft.CommitIndex()}) == nil {
		entry, err = n.admit(ctx, from, data) // retry, because this member may not yet have applied the entry that allows this command
	}
	if err != nil {
		return proposalReply{}, err
	}
	if now := n.raft.CommitIndex(); proposalExpired(data, after, now) { // test for expiry last, because admit can be slow
		return proposalReply{ExpiredAt: now}, nil
	}
	n.raft.Chunks.Proposed(from, entry, packed)
	ctx, span := trace.Start(ctx, trace.Internal, "replicate")
	a, err := n.raft.Apply(ctx, entry)
	span.Done(err)
	return proposalReply{Answer: a}, err
}

func (n *Node) answerPropose(ctx context.Context, peer string, data []byte) (any, error) {
	return n.applyFor(ctx, peer, data, nil)
}

// If it cannot unpack the chunk, answerPacked returns NotFound, and the proposer sends the whole chunk.
func (n *Node) answerPacked(ctx context.Context, peer string, packed []byte) (any, error) {
	data, err := n.raft.Chunks.Unpack(packed)
	if err != nil {
		return nil, model.Problemf(model.NotFound, "%v", err)
	}
	return n.applyFor(ctx, peer, data, packed)
}

// applyFor handles a proposal from another member.
func (n *Node) applyFor(ctx context.Context, peer string, data, packed []byte) (r proposalReply, err error) {
	after, err := strconv.ParseUint(port.Tag(ctx), 10, 64)
	if err != nil {
		return r, model.Problemf(model.Malformed, "parse the proposal's base index: %w", err)
	}
	r, err = n.applyHere(ctx, peer, after, data, packed)
	n.raft.Hurry(peer)
	r.Term = n.raft.Term() // read the term after the append, so that it is at least the entry's term
	return r, err
}
