package commit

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

// Propose commits a command, through whoever leads, and returns when it is
// applied here, with its answer. It is held for up to ten seconds while
// leadership moves; an operator's is refused at once when there was no leader for longer. The command carries a request id: the same one, proposed
// again, is answered again and not applied again.
func (c *Client) Propose(ctx context.Context, command fsm.Command) (_ fsm.Answer, err error) {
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
	if _, some := ActorOf(ctx); some { // what members do by themselves may wait
		if why := c.Health.NoLeaderForLong(); why != "" {
			return fsm.Answer{}, model.Problemf(model.Unavailable, "%s: %s", what, why)
		}
	}
	if command, err = c.givenBy(ctx, command); err != nil {
		return fsm.Answer{}, err
	}
	a, said, err := c.append(ctx, proposal{what: what, data: encoded(command)})
	if err != nil {
		return fsm.Answer{}, err
	}
	if err := c.Raft.AwaitApplied(ctx, said); err != nil {
		if fault := c.Store.Fault(); fault != nil {
			return a, consensus.Stopped(fault)
		}
		return a, model.Problemf(model.Unavailable, "%s: it is committed, and not applied on this member in time: %w", what, err)
	}
	return a, nil
}

// pieceLimit is HoldLimit for a piece of an archive: nobody waits for the answer to
// a single one, and a busy cluster that changes its leader twice must not end an upload.
const pieceLimit = 30 * time.Second

// ProposeChunk commits a piece of an archive. It does not wait until the piece
// is here. The same piece may be proposed again.
func (c *Client) ProposeChunk(ctx context.Context, chunk fsm.Chunk) error {
	packed, err := c.Raft.Chunks.Pack(chunk) // before the deadline begins: the first call reads the whole previous package
	if err != nil && chunk.Number == 0 {
		c.Log.Warn("sending the whole package instead of its changes", "reason", err)
	}
	ctx, cancel := context.WithTimeout(trace.Unrecorded(ctx), max(pieceLimit, c.Router.Limit()))
	defer cancel()
	what := fmt.Sprintf("commit piece %d of archive %x", chunk.Number, chunk.Digest)
	_, _, err = c.append(ctx, proposal{what: what, data: fsm.EncodeChunk(chunk), packed: packed})
	return err
}

// reply is what a leader answers to a proposal.
type reply struct {
	fsm.Answer
	Term      uint64 `json:"term,omitempty"`      // in which it leads; not said by an earlier build
	ExpiredAt uint64 `json:"expiredAt,omitempty"` // if not 0: it was not appended, since the log is committed up to here
}

func (c *Client) append(ctx context.Context, p proposal) (fsm.Answer, consensus.Word, error) {
	var r reply
	var by string
	p.Client = c
	err := c.Router.Through(ctx, p.what, func(ctx context.Context, leader string) (err error) {
		by = leader
		r, err = p.attempt(ctx, leader)
		return err
	})
	return r.Answer, consensus.Word{Leader: by, Term: r.Term, Index: r.Index}, err
}

// applyHere puts an entry that a member has proposed after an index into the log, if this one leads.
// packed is the packed form of a chunk, or nil.
func (c *Client) applyHere(ctx context.Context, from string, after uint64, data, packed []byte) (reply, error) {
	if !c.Raft.Leading() {
		return reply{}, c.Raft.NotLeader()
	}
	entry, err := c.admit(ctx, from, data)
	if errors.Is(err, fsm.ErrGate) && c.Raft.AwaitIndex(ctx, consensus.Word{Index: c.Raft.CommitIndex()}) == nil {
		entry, err = c.admit(ctx, from, data) // who proposes it may have applied what opens the gate before this member did
	}
	if err != nil {
		return reply{}, err
	}
	if now := c.Raft.CommitIndex(); expired(data, after, now) { // last of all: to admit it may have taken long
		return reply{ExpiredAt: now}, nil
	}
	c.Raft.Chunks.Proposed(from, entry, packed)
	ctx, span := trace.Start(ctx, trace.Internal, "replicate")
	a, err := c.Raft.Apply(ctx, entry)
	span.Done(err)
	return reply{Answer: a}, err
}

func (c *Client) answerPropose(ctx context.Context, peer string, data []byte) (any, error) {
	return c.applyFor(ctx, peer, data, nil)
}

// answerPacked answers NotFound if it cannot unpack the chunk, as a release without this call does.
func (c *Client) answerPacked(ctx context.Context, peer string, packed []byte) (any, error) {
	data, err := c.Raft.Chunks.Unpack(packed)
	if err != nil {
		return nil, model.Problemf(model.NotFound, "%v", err)
	}
	return c.applyFor(ctx, peer, data, packed)
}

// applyFor is applyHere for a call of another member.
func (c *Client) applyFor(ctx context.Context, peer string, data, packed []byte) (r reply, err error) {
	after := uint64(math.MaxUint64) // an earlier build names none, and would not understand that it has expired
	if tag := port.Tag(ctx); tag != "" {
		if after, err = strconv.ParseUint(tag, 10, 64); err != nil {
			return r, model.Problemf(model.Malformed, "read the index after which a command is proposed: %w", err)
		}
	}
	r, err = c.applyHere(ctx, peer, after, data, packed)
	r.Term = c.Raft.Term() // no entry here is of a later one that has begun since
	return r, err
}
