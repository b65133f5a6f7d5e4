package consensus

import (
	"time"

	"github.com/hashicorp/raft"
)

// In a large cluster the leader is busier, and each election makes a new leader connect to every member. So the
// timeouts grow with the number of observers, and these get fewer heartbeats.
const (
	pausePerObserver = 20 * time.Millisecond // for each one beyond unpacedObservers
	longestPause     = 3 * time.Second
)

// heartbeatPause returns the least time between two heartbeats to an observer, in a cluster with so many of them.
func heartbeatPause(observers int) time.Duration {
	return min(time.Duration(max(observers-unpacedObservers, 0))*pausePerObserver, longestPause)
}

// Grace returns how much longer than in a small cluster this member waits for a silent leader. A voter waits half as long
// as an observer, so that it has replaced a lost leader before the observers search for one.
func (r *Raft) Grace() time.Duration {
	count, observer := r.feed.countObservers(raft.ServerID(r.self.ID))
	grace := 3 * heartbeatPause(count)
	if observer {
		return grace
	}
	return grace / 2
}

// sendHeartbeat sends a heartbeat, after a pause if it goes to one of many observers.
func (t transport) sendHeartbeat(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	if pause := t.of.pauseBeforeHeartbeat(id); pause > 0 {
		if t.of.followers.rest(id, q.Term, pause, t.of.lifetime.Done()); !t.of.electedIn(q.Term) {
			return raft.ErrLeadershipLost
		}
	}
	return t.NetworkTransport.AppendEntries(id, to, q, a)
}

// pauseBeforeHeartbeat returns 0 for a voter, and in a cluster with few observers.
func (r *Raft) pauseBeforeHeartbeat(id raft.ServerID) time.Duration {
	count, observer := r.feed.countObservers(id)
	if !observer || count <= unpacedObservers {
		return 0
	}
	return heartbeatPause(count)
}
