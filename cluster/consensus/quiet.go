package consensus

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// quietLimit is how long an empty append to an up-to-date follower is delayed. Raft sends heartbeats
// separately, so heartbeats are not delayed.
const quietLimit = 10 * time.Second

// quiet delays redundant empty appends. A commitTimeout of a few milliseconds lets followers apply writes
// promptly, but makes Raft send each follower 200 empty appends per second. Those would be most of an idle
// member's work.
type quiet struct {
	lifetime context.Context
	last     func() (uint64, error) // returns the last local index

	mu        sync.Mutex // guards the fields below
	wake      chan struct{}
	followers map[raft.ServerID]caughtUp
	open      time.Time // no append is delayed before this time
}

// caughtUp records that a follower has the log up to the index end, and that the follower knows all of it to
// be committed.
type caughtUp struct{ term, end uint64 }

func newQuiet(lifetime context.Context, last func() (uint64, error)) *quiet {
	return &quiet{lifetime: lifetime, last: last, wake: make(chan struct{}), followers: map[raft.ServerID]caughtUp{}}
}

// idleAppend reports whether q is an empty append that commits the whole log, and returns its position.
// Heartbeats name no entry and do not count.
func idleAppend(q *raft.AppendEntriesRequest) (t caughtUp, is bool) {
	return caughtUp{q.Term, q.PrevLogEntry}, len(q.Entries) == 0 && q.PrevLogEntry > 0 && q.PrevLogEntry == q.LeaderCommitIndex
}

// hold delays a request that would tell the follower nothing new.
func (q *quiet) hold(id raft.ServerID, r *raft.AppendEntriesRequest) {
	all, is := idleAppend(r)
	q.mu.Lock()
	wake, known := q.wake, q.followers[id] == all && !time.Now().Before(q.open)
	q.mu.Unlock()
	if !is || !known {
		return
	}
	// StoreLogs calls release before and after each write, so an entry that is not in the log yet still ends
	// the wait. The last index of a fully compacted log, as after unstaging, is 0.
	if end, err := q.last(); err != nil || end != all.end && end != 0 {
		return
	}
	select {
	case <-wake:
	case <-time.After(quietLimit):
	case <-q.lifetime.Done():
	}
}

// confirm records a follower's successful response.
func (q *quiet) confirm(id raft.ServerID, r *raft.AppendEntriesRequest) {
	if all, is := idleAppend(r); is {
		q.mu.Lock()
		q.followers[id] = all
		q.mu.Unlock()
	}
}

// forget drops the position of a follower that did not respond. It may have restarted and lost its commit
// index.
func (q *quiet) forget(id raft.ServerID) {
	q.mu.Lock()
	_, held := q.followers[id]
	delete(q.followers, id)
	q.mu.Unlock()
	if held {
		q.release()
	}
}

// release lets all delayed appends proceed.
func (q *quiet) release() {
	q.mu.Lock()
	defer q.mu.Unlock()
	close(q.wake)
	q.wake = make(chan struct{})
}

// suspend releases all delayed appends, and delays none for the given duration.
func (q *quiet) suspend(long time.Duration) {
	q.mu.Lock()
	q.open = time.Now().Add(long)
	q.mu.Unlock()
	q.release()
}
