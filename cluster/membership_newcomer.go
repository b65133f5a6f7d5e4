package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
)

const (
	// joinLimit is the timeout for a join, from enrolment to getting a vote.
	joinLimit = 10 * time.Minute
	joinPause = 500 * time.Millisecond
)

// askToBeAdded asks the peers to add this enrolled member, and waits until it is added.
func (n *Node) askToBeAdded(ctx context.Context, peers []pki.JoinPeer) error {
	for _, p := range peers {
		n.calls.Introduce(p.ID, p.Raft)
		n.calls.Vouch(p.ID, p.Key)
	}
	if err := n.askPeers(ctx, peers, n.giveUpVote); err != nil {
		return err
	}
	n.raft.Disk.Admit()
	return n.askPeers(ctx, peers, n.askToJoin)
}

// askPeers tries the peers in turn until one succeeds or gives a final refusal.
func (n *Node) askPeers(ctx context.Context, peers []pki.JoinPeer, question func(ctx context.Context, peer string) error) error {
	none := errors.New("no member to ask")
	last := none
	for {
		for _, p := range peers {
			if p.ID == n.Self.ID {
				continue
			}
			err := question(ctx, p.ID)
			if err == nil || pki.JoinRefused(err) {
				return err
			}
			n.Log.Warn("a join request failed", "member", p.ID, "error", err)
			if last == none || ctx.Err() == nil { // keep the earlier error instead of a cancellation
				last = err
			}
			if !errors.As(err, new(*port.UnreachableError)) {
				n.learnLeader(ctx, p.ID)
			}
		}
		if !sleep.For(ctx, joinPause) {
			return model.Problemf(model.Unavailable, "join: this member was not added to the cluster in time: %w", last)
		}
	}
}

// pathLeader asks a member for the ID and the public key of its leader.
const pathLeader = "/leader"

// learnLeader trusts the leader that a peer names. That leader may have joined after this member's enrolment, and could
// not add it otherwise.
func (n *Node) learnLeader(ctx context.Context, peer string) {
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	var leader pki.JoinPeer
	// Ignore an error: the join is retried.
	if n.calls.Call(ctx, peer, pathLeader, struct{}{}, &leader) == nil && leader.Key != "" {
		n.calls.Vouch(leader.ID, leader.Key)
	}
}

func (n *Node) answerLeader(context.Context, string, []byte) (any, error) {
	p := n.pong()
	return pki.JoinPeer{ID: p.Leader, Key: p.Key}, nil
}

// giveUpVote asks the leader, through peer, to remove this member's vote.
func (n *Node) giveUpVote(ctx context.Context, peer string) error {
	return n.calls.Call(ctx, peer, pathDemote, memberRequest{Member: n.Self.ID}, nil)
}

func (n *Node) askToJoin(ctx context.Context, peer string) error {
	return application{Member: n.Self, MaxVoters: n.MaxVoters}.send(ctx, n.calls, peer, pathJoin)
}
