package membership

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/join"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
)

const (
	// JoinLimit is how long a member may take from its certificate to its vote.
	JoinLimit = 10 * time.Minute
	joinPause = 500 * time.Millisecond
)

// Newcomer is a member that has a certificate, and is yet to be added.
type Newcomer struct {
	Self  model.Member
	Disk  *consensus.Disk
	Calls *port.Calls
	Log   *slog.Logger
}

// Join has the members add this one, and returns when they have.
func (n Newcomer) Join(ctx context.Context, peers []join.Peer) error {
	for _, p := range peers {
		n.Calls.Introduce(p.ID, p.Raft)
		n.Calls.Vouch(p.ID, p.Key)
	}
	if err := n.ask(ctx, peers, n.giveUpVote); err != nil {
		return err
	}
	n.Disk.Admit()
	return n.ask(ctx, peers, n.askToJoin)
}

// ask asks one member after the other until one has seen to it. A member that
// refuses with a reason is believed.
func (n Newcomer) ask(ctx context.Context, peers []join.Peer, question func(ctx context.Context, peer string) error) error {
	none := errors.New("no member to ask")
	last := none
	for {
		for _, p := range peers {
			if p.ID == n.Self.ID {
				continue
			}
			err := question(ctx, p.ID)
			if err == nil || join.Refused(err) {
				return err
			}
			n.Log.Warn("could not ask a member to be added", "member", p.ID, "error", err)
			if last == none || ctx.Err() == nil { // what the end of ctx cut off says nothing new
				last = err
			}
		}
		select {
		case <-time.After(joinPause):
		case <-ctx.Done():
			return model.Problemf(model.Unavailable, "join: no member added this one in time: %w", last)
		}
	}
}

// giveUpVote has the leader take the vote of this member, through any other. A
// member of an earlier build does not know the question.
func (n Newcomer) giveUpVote(ctx context.Context, peer string) error {
	err := n.Calls.Call(ctx, peer, pathDemote, memberRequest{Member: n.Self.ID}, nil)
	if kind := model.KindOf(err); kind == model.NotFound || kind == model.Forbidden {
		return nil
	}
	return err
}

func (n Newcomer) askToJoin(ctx context.Context, peer string) error {
	return n.Calls.Call(ctx, peer, pathJoin, n.Self, nil)
}
