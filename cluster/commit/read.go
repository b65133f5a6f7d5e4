package commit

import (
	"context"
	"encoding/json"
	"errors"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/internal/trace"
	"github.com/theseusd/theseus/model"
)

// ReadIndex returns when the local store is at least as new as the cluster was
// at the call: a read of the store after it is linearizable. All who wait at one
// time wait for the same answer of the leader, to a question asked after they came.
func (c *Client) ReadIndex(ctx context.Context) error {
	ctx, span := trace.Start(ctx, trace.Internal, "read consistently")
	_, err := c.reads.Ask(ctx)
	span.Done(err)
	if errors.Is(err, context.DeadlineExceeded) && model.KindOf(err) == "" {
		return model.Problemf(model.Unavailable, "read consistently: no answer in time: %w", err)
	}
	return err
}

// readLimit ends before those give up who wait for as long as a request is held: they are told
// why it took so long.
func (c *Client) readLimit() time.Duration { return c.Router.Limit() - 500*time.Millisecond }

// catchUp brings the store up to where the cluster is.
func (c *Client) catchUp() (committed position, err error) {
	var by string
	ctx, cancel := context.WithTimeout(c.Router.Life, c.readLimit())
	defer cancel()
	err = c.Router.Read(ctx, "read consistently", func(ctx context.Context, leader string) (err error) {
		by = leader
		committed, err = c.committedBy(ctx, leader)
		return err
	})
	if c.Router.Life.Err() != nil {
		return committed, model.Problemf(model.Unavailable, "read consistently: this member is stopping")
	}
	if err != nil {
		return committed, err
	}
	if err := c.Raft.AwaitIndex(ctx, consensus.Word{Leader: by, Term: committed.Term, Index: committed.Index}); err != nil {
		return committed, model.Problemf(model.Unavailable, "read consistently: this member lags behind: %w", err)
	}
	return committed, nil
}

// committedBy asks a member that is taken for the leader how far the log is committed.
func (c *Client) committedBy(ctx context.Context, leader string) (committed position, err error) {
	if leader == c.Self {
		return c.leading.Ask(ctx)
	}
	err = c.Calls.Call(ctx, leader, pathReadIndex, question{Learns: true}, &committed)
	return committed, err
}

// position is an index of the log.
type position struct {
	Index uint64 `json:"index"`
	Term  uint64 `json:"term,omitempty"` // of the entry there; not said by an earlier build
}

// question is how a member asks the leader how far the log is committed.
type question struct {
	Learns bool `json:"learns,omitempty"` // from the answer; one of an earlier build waits for raft to tell it
}

func (c *Client) answerReadIndex(ctx context.Context, peer string, body []byte) (any, error) {
	var q question
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, model.Problemf(model.Malformed, "read the question for the index of the log: %w", err)
	}
	committed, err := c.leading.Ask(ctx)
	if peer != c.Self && !q.Learns {
		c.Raft.Repeat()
	}
	return committed, err
}

// readHere is the commit index of a member that certainly led when it read it.
//
// raft.VerifyLeader does not prove that: a heartbeat's answer that was under way
// before the question counts as a vote for it (notifyAll in raft's
// replication.go), and a leader that was stopped for a while finds such answers
// in its sockets. So the voters are asked for their term. A later leader has
// taken its votes from a majority that had written its later term before; if a
// majority, asked after the read began, knows no term later than ours, then
// nobody had been elected, and nothing committed, behind our back.
//
// Many reads may share that, as long as each of them began before the voters were
// asked: what had been committed by then is in the index. A read that comes while the
// answers are under way waits for the next round. Were it to take this one, a leader that was
// stopped meanwhile would give it an index from before the stop, and others may have led since.
func (c *Client) readHere() (position, error) {
	ctx, cancel := context.WithTimeout(c.Router.Life, c.readLimit())
	defer cancel()
	term, leading := c.Raft.LeadingTerm()
	if !leading {
		return position{}, c.Raft.NotLeader()
	}
	index := c.Raft.CommitIndex()
	if err := c.Health.Confirm(ctx, term); err != nil {
		return position{}, err
	}
	return position{Index: index, Term: term}, nil // a leader that has passed its barrier has committed entries of its own
}

// AwaitMember returns when another member has applied all that is committed now.
func (c *Client) AwaitMember(ctx context.Context, id string) error {
	return c.Calls.Call(ctx, id, pathAwait, position{Index: c.Raft.CommitIndex()}, nil)
}

func (c *Client) answerAwait(ctx context.Context, _ string, body []byte) (any, error) {
	var r position
	if err := json.Unmarshal(body, &r); err != nil {
		return nil, model.Problemf(model.Malformed, "read the index to wait for: %w", err)
	}
	return struct{}{}, c.Raft.AwaitIndex(ctx, consensus.Word{Index: r.Index})
}
