package cluster

import (
	"context"
	"errors"
	"fmt"
	"math"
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
func (c *Committer) Propose(ctx context.Context, command fsm.Command) (_ fsm.Answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.Router.Limit())
	defer cancel()
	if dropped(command) {
		return fsm.Answer{}, nil
	}
	what := fmt.Sprintf("commit %s", command.Op)
	ctx, span := trace.Start(ctx, trace.Internal, what)
	defer func() { span.Done(err) }()
	if why := c.Raft.Disk.Failure(); why != nil {
		return fsm.Answer{}, consensus.Unable(what, why)
	}
	if _, some := ActorOf(ctx); some { // fail fast only for users' commands; internal ones can wait for a leader
		if why := c.Health.NoLeaderForLong(); why != "" {
			return fsm.Answer{}, model.Problemf(model.Unavailable, "%s: %s", what, why)
		}
	}
	given, err := c.withActor(ctx, command)
	if err != nil {
		return fsm.Answer{}, err
	}
	a, committed, err := c.append(ctx, proposal{what: what, data: encoded(given)})
	if err != nil {
		return fsm.Answer{}, err
	}
	if err := c.Raft.AwaitApplied(ctx, committed); err != nil {
		if fault := c.Store.Fault(); fault != nil {
			return a, consensus.Stopped(fault)
		}
		return a, model.Problemf(model.Unavailable, "%s: the command is committed, but this member did not apply it in time: %w", what, err)
	}
	if given.Op != command.Op { // it is a user's command, and not only a step towards one
		return a, settle(ctx, a)
	}
	return a, nil
}

// chunkTimeout replaces HoldLimit for package chunks. No user waits for a single chunk, and an upload must
// survive two leader changes in a busy cluster.
const chunkTimeout = 30 * time.Second

// ProposeChunk commits a chunk of a package, without waiting for it to be applied locally. It is idempotent.
func (c *Committer) ProposeChunk(ctx context.Context, chunk fsm.Chunk) error {
	packed, err := c.Raft.Chunks.Pack(chunk) // before the deadline begins: the first call reads the whole previous package
	if err != nil && chunk.Number == 0 {
		c.Log.Warn("sending the whole package instead of its changes", "reason", err)
	}
	ctx, cancel := context.WithTimeout(trace.Unrecorded(ctx), max(chunkTimeout, c.Router.Limit()))
	defer cancel()
	what := fmt.Sprintf("commit chunk %d of package %x", chunk.Number, chunk.Digest)
	_, _, err = c.append(ctx, proposal{what: what, data: fsm.EncodeChunk(chunk), packed: packed})
	return err
}

// reply is the leader's response to a proposal.
type reply struct {
	fsm.Answer
	Term      uint64 `json:"term,omitempty"`      // the leader's term; older builds omit it
	ExpiredAt uint64 `json:"expiredAt,omitempty"` // if not 0, the proposal expired at this commit index and was not appended
}

func (c *Committer) append(ctx context.Context, p proposal) (fsm.Answer, consensus.Word, error) {
	var r reply
	var by string
	p.Committer = c
	err := c.Router.Through(ctx, p.what, func(ctx context.Context, leader string) (err error) {
		by = leader
		r, err = p.attempt(ctx, leader)
		return err
	})
	return r.Answer, consensus.Word{Leader: by, Term: r.Term, Index: r.Index}, err
}

// applyHere appends a member's proposal if this member is the leader. The proposal's age is counted from the
// log index in after. packed is the packed form of a chunk, or nil.
func (c *Committer) applyHere(ctx context.Context, from string, after uint64, data, packed []byte) (reply, error) {
	if !c.Raft.Leading() {
		return reply{}, c.Raft.NotLeader()
	}
	entry, err := c.admit(ctx, from, data)
	if errors.Is(err, fsm.ErrGate) && c.Raft.AwaitIndex(ctx, consensus.Word{Index: c.Raft.CommitIndex()}) == nil {
		entry, err = c.admit(ctx, from, data) // retry, because this member may not yet have applied the entry that allows this command
	}
	if err != nil {
		return reply{}, err
	}
	if now := c.Raft.CommitIndex(); expired(data, after, now) { // test for expiry last, because admit can be slow
		return reply{ExpiredAt: now}, nil
	}
	c.Raft.Chunks.Proposed(from, entry, packed)
	ctx, span := trace.Start(ctx, trace.Internal, "replicate")
	a, err := c.Raft.Apply(ctx, entry)
	span.Done(err)
	return reply{Answer: a}, err
}

func (c *Committer) answerPropose(ctx context.Context, peer string, data []byte) (any, error) {
	return c.applyFor(ctx, peer, data, nil)
}

// If it cannot unpack the chunk, answerPacked returns NotFound, the same error that an older release without
// this call returns.
func (c *Committer) answerPacked(ctx context.Context, peer string, packed []byte) (any, error) {
	data, err := c.Raft.Chunks.Unpack(packed)
	if err != nil {
		return nil, model.Problemf(model.NotFound, "%v", err)
	}
	return c.applyFor(ctx, peer, data, packed)
}

// applyFor handles a proposal from another member.
func (c *Committer) applyFor(ctx context.Context, peer string, data, packed []byte) (r reply, err error) {
	after := uint64(math.MaxUint64) // the proposal never expires, because older builds send no index and do not understand ExpiredAt
	if tag := port.Tag(ctx); tag != "" {
		if after, err = strconv.ParseUint(tag, 10, 64); err != nil {
			return r, model.Problemf(model.Malformed, "parse the proposal's base index: %w", err)
		}
	}
	r, err = c.applyHere(ctx, peer, after, data, packed)
	c.Raft.Hurry(peer)
	r.Term = c.Raft.Term() // read the term after the append, so that it is at least the entry's term
	return r, err
}
