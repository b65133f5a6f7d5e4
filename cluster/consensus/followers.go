package consensus

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// parkAfter is the number of consecutive failed appends after which the next one waits for a successful
// heartbeat. Raft's own backoff doubles up to 10 s, and a restarted member would receive nothing for that
// long.
const parkAfter = 4

// followers tracks replication progress on the leader. Raft does not export its own tracking.
type followers struct {
	mu  sync.Mutex
	all map[raft.ServerID]*replica
}

// replica is the replication progress of one follower.
type replica struct {
	term, match uint64    // the highest index that the follower has confirmed, and the term of that confirmation
	failures    int       // consecutive failed appends
	beat        chan bool // heartbeat results, for an append that waits in park

	heardIn uint64        // the term of the last heartbeat, or 0 if a request has failed since
	heardAt time.Time     // when it answered that heartbeat
	failed  chan struct{} // capacity 1; ends a rest
}

// of returns a follower's progress. The caller holds mu.
func (f *followers) of(id raft.ServerID) *replica {
	if f.all == nil {
		f.all = map[raft.ServerID]*replica{}
	}
	if f.all[id] == nil {
		f.all[id] = &replica{beat: make(chan bool), failed: make(chan struct{}, 1)}
	}
	return f.all[id]
}

// note records the result of a request to a follower. After parkAfter failed appends, it returns a channel of
// heartbeat results, on which the sender should wait.
func (f *followers) note(id raft.ServerID, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse, err error) (beats <-chan bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch one := f.of(id); {
	case lastOf(q) == 0: // a heartbeat
		if err == nil {
			one.heardIn = q.Term
			one.heardAt = time.Now()
		}
		select {
		case one.beat <- err == nil:
		default:
		}
	case err != nil:
		if one.failures++; one.failures >= parkAfter {
			return one.beat
		}
	case a.Success && q.Term >= one.term:
		one.term, one.match, one.failures = q.Term, lastOf(q), 0
	}
	return nil
}

// rest waits before a heartbeat. The first one of a term does not wait, nor does one to a follower that may have restarted.
func (f *followers) rest(id raft.ServerID, term uint64, pause time.Duration, done <-chan struct{}) {
	f.mu.Lock()
	one := f.of(id)
	heard := one.heardIn == term
	f.mu.Unlock()
	if !heard {
		return
	}
	select {
	case <-time.After(pause):
	case <-one.failed:
	case <-done:
	}
}

// suspect records that a request to a follower has failed.
func (f *followers) suspect(id raft.ServerID) {
	f.mu.Lock()
	defer f.mu.Unlock()
	one := f.of(id)
	one.heardIn = 0
	select {
	case one.failed <- struct{}{}:
	default:
	}
}

// InContact reports whether a follower has answered this leader's heartbeats on time, and no request to it has failed since.
func (r *Raft) InContact(member string) bool {
	id := raft.ServerID(member)
	observers, _ := r.feed.countObservers(id)
	return r.followers.heardWithin(id, r.raft.CurrentTerm(), heartbeatPause(observers)+SilentAfter)
}

func (f *followers) heardWithin(id raft.ServerID, term uint64, limit time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	one := f.of(id)
	return one.heardIn == term && one.failures == 0 && time.Since(one.heardAt) < limit
}

func (f *followers) confirmed(id raft.ServerID, term, index uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	one := f.of(id)
	return one.term == term && one.match >= index
}

// slowest returns the lowest index that a reachable follower has confirmed in the given term. The result is
// capped at last.
func (f *followers) slowest(term, last uint64) uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, one := range f.all {
		if one.term == term && one.failures == 0 {
			last = min(last, one.match)
		}
	}
	return last
}

// park waits until a follower answers a heartbeat, or replication to it in this term ends.
func (r *Raft) park(id raft.ServerID, term uint64, beats <-chan bool) {
	for {
		if _, member := r.Server(string(id)); !member || !r.electedIn(term) {
			return
		}
		select {
		case answered := <-beats:
			if answered {
				return
			}
		case <-time.After(time.Second):
		case <-r.lifetime.Done():
			return
		}
	}
}

// Lagging appends an empty entry on the leader, and returns the members in ids that have not stored it when
// ctx is done.
func (r *Raft) Lagging(ctx context.Context, ids []string) ([]string, error) {
	term, index := r.raft.CurrentTerm(), r.raft.LastIndex()+1
	r.raft.Barrier(enqueueTimeout(ctx)) // do not wait for the barrier: Lagging needs the followers' responses even if there is no majority
	lagging := slices.Clone(ids)
	for tick := time.Tick(commitTimeout); ; {
		if !r.electedIn(term) {
			return nil, r.NotLeader()
		}
		lagging = slices.DeleteFunc(lagging, func(id string) bool {
			return id == r.self.ID && r.raft.LastIndex() >= index || r.followers.confirmed(raft.ServerID(id), term, index)
		})
		if len(lagging) == 0 {
			return nil, nil
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return lagging, nil
		}
	}
}
