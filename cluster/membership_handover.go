package cluster

import (
	"cmp"
	"context"

	"github.com/theseusd/theseus/model"
)

// handOverTries is the maximum number of transfers in one HandOver.
const handOverTries = 3

// HandOver transfers leadership to a member, by ID or name, or to any other voter if to is empty. Raft's
// transfer guarantees only that the old leader stepped down, so HandOver checks the result and retries. It is
// idempotent.
func (n *Node) HandOver(ctx context.Context, to string) error {
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	if err := n.ReadIndex(ctx); err != nil { // the local list of voters may be stale
		return err
	}
	to, err := n.candidate(to)
	if err != nil {
		return err
	}
	if err := n.Note(ctx, model.AuditWork, "asked for leadership to go to "+cmp.Or(to, "another member")); err != nil {
		return err
	}
	from, err := n.raft.AwaitLeader(ctx)
	if err != nil {
		return err
	}
	leader := from
	for range handOverTries {
		if leader == to || to == "" && leader != from {
			return nil
		}
		var now leaderAnswer
		err = n.callLeader(ctx, "hand over", pathTransfer, transferRequest{From: from, To: to}, &now)
		if now.Leader != "" {
			leader = now.Leader
		}
		if ctx.Err() != nil {
			break
		}
	}
	if leader == to || to == "" && leader != from {
		return nil
	}
	return model.Problemf(model.Unavailable, "hand over to %s: after %d attempts the leader is %s (%v): check that the successor is up and caught up with `theseus system ha peers`",
		cmp.Or(to, "another voter"), handOverTries, leader, err)
}

// candidate resolves a transfer target to a voter's ID. An empty target means any voter, and returns "".
func (n *Node) candidate(member string) (id string, err error) {
	if member == "" {
		if len(n.raft.Voters()) < 2 {
			return "", model.Problemf(model.Conflict, "hand over: there is no other voter to become leader")
		}
		return "", nil
	}
	if id, err = n.resolve(member); err != nil {
		return "", err
	}
	if s, _ := n.raft.Server(id); !s.Voter {
		return "", model.Problemf(model.Conflict, "hand over to %s: it has no vote and cannot lead", member)
	}
	return id, nil
}

// transferRequest asks for a leadership transfer. To names the new leader; if it is empty, any voter other
// than From will do. From is the leader at the first attempt, so a retry that reaches the next leader does
// nothing.
type transferRequest struct {
	From string `json:"from"`
	To   string `json:"to"`
}

// leaderAnswer names the leader after a transfer.
type leaderAnswer struct {
	Leader string `json:"leader"`
}

// answerTransfer makes one transfer attempt, and returns the resulting leader.
func (n *Node) answerTransfer(ctx context.Context, _ string, r transferRequest) (any, error) {
	if !n.raft.Leading() {
		return leaderAnswer{}, n.raft.NotLeader()
	}
	if r.To == n.Self.ID || r.To == "" && r.From != n.Self.ID {
		return leaderAnswer{Leader: n.Self.ID}, nil
	}
	if err := n.raft.Transfer(ctx, r.To); err != nil {
		return leaderAnswer{Leader: n.Self.ID}, err
	}
	leader, err := n.raft.AwaitLeader(ctx)
	return leaderAnswer{Leader: leader}, err
}
