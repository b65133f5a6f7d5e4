package cluster

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
)

// Every member without a leader searches for one at the same time. The search must stay cheap for the voters at any
// size of the cluster, or it would keep them from electing a leader.

// searchPerMember is each member's share of the pause between an observer's searches. A voter thus gets about 50 pings a
// second from all observers together.
const searchPerMember = 20 * time.Millisecond

// searchPause returns the time until the next search for a leader.
func searchPause(servers []consensus.Server, self string) time.Duration {
	pause := time.Duration(len(servers)) * searchPerMember
	if pause <= pingLimit || slices.ContainsFunc(servers, func(s consensus.Server) bool { return s.ID == self && s.Voter }) {
		return pingLimit
	}
	return pause/2 + rand.N(pause)
}

// searchTargets returns the voters, and one random observer. That observer can name the leader if all voters were
// replaced while this member was down.
func searchTargets(servers []consensus.Server, self string) []consensus.Server {
	var voters, observers []consensus.Server
	for _, s := range servers {
		if s.Voter {
			voters = append(voters, s)
		} else if s.ID != self {
			observers = append(observers, s)
		}
	}
	if len(observers) == 0 {
		return voters
	}
	return append(voters, observers[rand.N(len(observers))])
}

// search pings the members that can name a leader.
func (n *Node) search(ctx context.Context) map[string]Pong {
	return n.pingEach(ctx, searchTargets(n.raft.Servers(), n.Self.ID), pingLimit, n.askPatiently)
}

// askPatiently is like pingOne, but the ping outlives ctx, and later callers wait for the same ping. Cancelling it would close
// the connection, and a member that is slow to answer would be slowed further by a handshake for each ping.
func (n *Node) askPatiently(ctx context.Context, member string) (Pong, error) {
	answer := n.pings.DoChan(member, func() (any, error) {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), busyLimit)
		defer cancel()
		return n.pingOne(ctx, member)
	})
	select {
	case a := <-answer:
		return a.Val.(Pong), a.Err
	case <-ctx.Done():
		return Pong{}, ctx.Err()
	}
}
