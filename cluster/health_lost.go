package cluster

import (
	"cmp"
	"context"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
)

// pathLost is the call that asks a member whether the leader responds to it.
const pathLost = "/leader-lost"

const (
	// leaderPingLimit is how long a leader that sends no heartbeats may take to answer a ping.
	leaderPingLimit = 150 * time.Millisecond
	// lostLimit is the timeout for the voters' answers. lostGrace is the shorter timeout that applies once a
	// majority has reported the leader as unresponsive.
	lostLimit = time.Second
	lostGrace = leaderPingLimit + 50*time.Millisecond
	// lostRetryDelay is the pause between rounds of requests.
	lostRetryDelay = 50 * time.Millisecond
)

// lostRequest names the leader to check.
type lostRequest struct {
	Leader string `json:"leader"`
}

// lostAnswer reports whether a member finds the leader unresponsive, and where that member's log ends. Term
// and Index are zero if the member cannot become leader.
type lostAnswer struct {
	Lost  bool   `json:"lost"`
	Term  uint64 `json:"term,omitempty"`
	Index uint64 `json:"index,omitempty"`
	id    string
}

// watchSilence replaces an unresponsive leader. Raft alone would take one to three seconds.
func (n *Node) watchSilence(ctx context.Context) {
	for {
		select {
		case <-n.raft.Contact.Missing():
		case <-ctx.Done():
			return
		}
		for changed := n.raft.Leadership(); n.replaceLeader(ctx); {
			select {
			case <-changed:
				changed = n.raft.Leadership()
			case <-time.After(lostRetryDelay):
			case <-ctx.Done():
				return
			}
		}
	}
}

// replaceLeader asks all voters whether the leader responds to them. If a majority says no, the voter with
// the most up-to-date log starts an election. All voters choose the same candidate, so they do not compete.
// The result is true if the leader is still unresponsive and the check should be repeated.
func (n *Node) replaceLeader(ctx context.Context) (again bool) {
	leader, known := n.raft.Leader()
	self, there := n.raft.Server(n.Self.ID)
	if !known || leader == n.Self.ID || !there || !self.Voter {
		return false
	}
	answers := n.pollVoters(ctx, leader)
	best, agreed := lostAnswer{}, 0
	for _, a := range answers {
		if !a.Lost {
			continue
		}
		agreed++
		if a.betterCandidate(best) {
			best = a
		}
	}
	if !answers[n.Self.ID].Lost {
		n.raft.Contact.Wait()
		return false
	}
	if now, _ := n.raft.Leader(); agreed <= len(n.raft.Voters())/2 || best.id != n.Self.ID || now != leader {
		return true
	}
	n.Log.Warn("a majority cannot reach the leader; this member starts an election", "leader", leader)
	if err := n.raft.HaveElected(self); err != nil {
		n.Log.Warn("could not start an election", "error", err)
	}
	return true
}

// betterCandidate reports whether a is a better candidate than b, by last term, last index and then ID.
func (a lostAnswer) betterCandidate(b lostAnswer) bool {
	return a.Index > 0 && cmp.Or(cmp.Compare(a.Term, b.Term), cmp.Compare(a.Index, b.Index), cmp.Compare(a.id, b.id)) > 0
}

// pollVoters asks all voters except the leader in parallel, including this member. A voter that does not
// answer counts as still in contact with the leader.
func (n *Node) pollVoters(ctx context.Context, leader string) map[string]lostAnswer {
	ctx, cancel := context.WithTimeout(ctx, lostLimit)
	defer cancel()
	voters, queried := n.raft.Voters(), 0
	heard := make(chan lostAnswer, len(voters))
	for _, voter := range voters {
		if voter == leader {
			continue
		}
		queried++
		go func() {
			var a lostAnswer
			if n.calls.Call(ctx, voter, pathLost, lostRequest{Leader: leader}, &a) != nil {
				a = lostAnswer{}
			}
			a.id = voter
			heard <- a
		}()
	}
	answers, agreed, grace := map[string]lostAnswer{}, 0, time.After(lostGrace)
	for len(answers) < queried {
		select {
		case a := <-heard:
			answers[a.id] = a
			if a.Lost {
				agreed++
			}
		case <-grace:
			grace = nil
		}
		if grace == nil && agreed > len(voters)/2 {
			break // the remaining voters may be down too
		}
	}
	return answers
}

func (n *Node) answerLost(ctx context.Context, peer string, q lostRequest) (any, error) {
	var a lostAnswer
	if now, known := n.raft.Leader(); !known || now != q.Leader || now == n.Self.ID || !n.leaderLost(ctx, now, peer == n.Self.ID) {
		return a, nil
	}
	if peer != n.Self.ID {
		n.raft.Contact.Suspect() // this member may be the best candidate
	}
	a.Lost = true
	if n.raft.Disk.Failure() == nil && !n.raft.Disk.Voteless() && n.Store.Fault() == nil {
		a.Term, a.Index = n.raft.Engine.Last()
	}
	return a, nil
}

// leaderLost reports whether the leader is unresponsive. After a recent heartbeat, only a refused connection
// counts, which means that the process has exited. If ping is set, a silent leader is pinged first. ping is
// false when another member asks, because that member has already pinged the leader.
func (n *Node) leaderLost(ctx context.Context, leader string, ping bool) bool {
	ctx, cancel := context.WithTimeout(ctx, leaderPingLimit)
	defer cancel()
	if n.raft.Contact.Silence() < consensus.SilentAfter+n.raft.Grace()-lostRetryDelay {
		return n.calls.Refuses(ctx, leader)
	}
	if !ping {
		return true
	}
	p, err := n.pingOne(ctx, leader)
	return err != nil || !p.Leading
}
