package cluster

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
)

// leaderless records why there is no leader, and how many consecutive checks have found no leader.
type leaderless struct {
	why       string
	rounds    int
	checked   bool // the last check queried the voters
	quorum    bool // a majority of them answered
	elsewhere bool // another member claimed to be the leader
}

// Quorum reports whether enough voters are up to accept writes. It is true if a majority answered the last
// check. It is also true if there is a leader, because a leader without a quorum steps down. known is false
// before the first check.
func (n *Node) Quorum() (there, known bool) {
	if _, led := n.raft.Leader(); led {
		return true, true
	}
	now := n.leaderless.Load()
	return now != nil && now.quorum, now != nil && now.checked
}

// NoLeader returns why this member knows no leader, with a remedy. It returns "" if there is a leader, or if
// it was lost only moments ago.
func (n *Node) NoLeader() string {
	if now := n.leaderless.Load(); now != nil {
		return now.why
	}
	return ""
}

// noLeaderForLong is like NoLeader, but returns "" until the outage has outlasted a request's timeout. New
// requests can then fail immediately.
func (n *Node) noLeaderForLong() string {
	if now := n.leaderless.Load(); now != nil && now.rounds > electionRounds {
		return now.why
	}
	return ""
}

// electionRounds is the number of checks that an election may take while a majority answers.
const electionRounds = 10

// watchLeader checks periodically which members are down while there is no leader.
func (n *Node) watchLeader(ctx context.Context) {
	for rounds := 0; ; {
		changed := n.raft.Leadership()
		var look <-chan time.Time // nil while there is a leader
		if _, led := n.raft.Leader(); led || n.Removed() {
			rounds = 0
			n.leaderless.Store(&leaderless{})
		} else {
			look = time.After(searchPause(n.raft.Servers(), n.Self.ID))
		}
		select {
		case <-changed:
		case <-look:
			rounds++
			now := n.whyNoLeader(ctx, rounds > electionRounds)
			now.rounds = rounds
			n.leaderless.Store(&now)
		case <-ctx.Done():
			return
		}
	}
}

// whyNoLeader pings the voters. If a majority answers, it assumes that an election is in progress and gives
// no reason, unless long is set.
func (n *Node) whyNoLeader(ctx context.Context, long bool) leaderless {
	pongs := n.search(ctx)
	for _, p := range pongs {
		n.trustLeader(p)
	}
	var silent []string
	voters, able := 0, 0
	for _, s := range n.raft.Servers() {
		p, answers := pongs[s.ID]
		switch {
		case p.Leading: // a leader exists but does not reach this member, which is reported separately
			return leaderless{checked: true, quorum: true, elsewhere: s.ID != n.Self.ID}
		case !s.Voter:
			continue
		case answers && p.Unable == "":
			able++
		case answers:
			silent = append(silent, n.nameOf(s.ID)+" "+p.Unable)
		default:
			silent = append(silent, n.nameOf(s.ID)+" does not answer")
		}
		voters++
	}
	switch {
	case voters == 0: // a joiner knows no members yet
		return leaderless{}
	case able <= voters/2:
		return leaderless{checked: true, why: fmt.Sprintf("there is no leader: %s. Start the members that are down; %s", strings.Join(silent, ", "), consensus.RecoverHint)}
	case long:
		return leaderless{checked: true, quorum: true, why: fmt.Sprintf("there is no leader, although %d of %d voters answer: see their logs for why the election fails", able, voters)}
	}
	return leaderless{checked: true, quorum: true}
}
