package consensus

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// The limits on replication to observers. Voters are exempt, so that a commit never waits for an observer.
const (
	// unpacedObservers is the number of observers up to which each gets every entry at once. Each further one adds
	// pacePerObserver to the pause before an append, so that the leader sends at most about 500 a second.
	unpacedObservers = 8
	pacePerObserver  = 2 * time.Millisecond
	longestPace      = 2 * time.Second

	// bulkAppend is the size from which an append needs one of bulkSlots. It keeps the slot for at most rpcTimeout,
	// so that a few slow links do not hold up the other observers.
	bulkAppend = 64 << 10
	bulkSlots  = 4
)

// feed paces the leader's appends to observers. Entries that arrive during a pause travel together, so an
// observer syncs its disk and reads its records once for many commands.
type feed struct {
	servers func() []raft.Server // returns the latest configuration
	slots   chan struct{}

	mu        sync.Mutex // guards observers and their fields
	observers map[raft.ServerID]*demand
}

// demand records whether somebody waits for an observer to apply an entry.
type demand struct {
	wanted    uint64        // the index that is waited for
	committed uint64        // the last commit index that the observer has accepted
	wake      chan struct{} // capacity 1; ends a pause
}

func newFeed(servers func() []raft.Server) *feed {
	return &feed{servers: servers, slots: make(chan struct{}, bulkSlots), observers: map[raft.ServerID]*demand{}}
}

// with calls do with an observer's demand.
func (f *feed) with(id raft.ServerID, do func(*demand)) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.observers[id] == nil {
		f.observers[id] = &demand{wake: make(chan struct{}, 1)}
	}
	do(f.observers[id])
}

// Hurry makes the leader send its whole log to a member without a pause, because somebody waits for that member.
func (r *Raft) Hurry(member string) {
	if r.Elected() {
		r.feed.hurry(raft.ServerID(member), r.raft.LastIndex())
	}
}

func (f *feed) hurry(id raft.ServerID, index uint64) {
	f.with(id, func(d *demand) {
		if d.wanted = index; d.wanted > d.committed {
			select {
			case d.wake <- struct{}{}:
			default:
			}
		}
	})
}

func (f *feed) accepted(id raft.ServerID, committed uint64) {
	f.with(id, func(d *demand) { d.committed = committed })
}

// pause waits before an append to an observer, unless somebody waits for that observer.
func (f *feed) pause(id raft.ServerID, pace time.Duration, done <-chan struct{}) {
	for over := time.After(pace); ; {
		var wake chan struct{}
		f.with(id, func(d *demand) {
			if d.wanted <= d.committed {
				wake = d.wake
			}
		})
		if wake == nil {
			return
		}
		select {
		case <-wake:
		case <-over:
			return
		case <-done:
			return
		}
	}
}

// takeSlot waits for a free slot. Meanwhile it calls keepAlive every quietLimit, and gives up if that fails.
func (f *feed) takeSlot(done <-chan struct{}, keepAlive func() error) (free func(), err error) {
	for tick := time.Tick(quietLimit); ; {
		select {
		case f.slots <- struct{}{}:
			release := sync.OnceFunc(func() { <-f.slots })
			expiry := time.AfterFunc(rpcTimeout, release)
			return func() { expiry.Stop(); release() }, nil
		case <-tick:
			if err := keepAlive(); err != nil {
				return nil, err
			}
		case <-done:
			return nil, raft.ErrRaftShutdown
		}
	}
}

// paceFor returns the pause before an append in a cluster with so many observers.
func paceFor(observers int) time.Duration {
	return min(time.Duration(max(observers-unpacedObservers, 0))*pacePerObserver, longestPace)
}

// countObservers returns the number of observers, and whether a member is one of them.
func (f *feed) countObservers(id raft.ServerID) (count int, among bool) {
	for _, s := range f.servers() {
		if s.Suffrage != raft.Voter {
			count, among = count+1, among || s.ID == id
		}
	}
	return count, among
}

// send sends an append or a heartbeat. An append to an observer first waits for its turn.
func (t transport) send(id raft.ServerID, to raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	if lastOf(q) == 0 {
		return t.NetworkTransport.AppendEntries(id, to, q, a)
	}
	count, observer := t.of.feed.countObservers(id)
	switch pace := paceFor(count); {
	case !observer:
	case sizeOf(q) >= bulkAppend:
		free, err := t.of.feed.takeSlot(t.of.lifetime.Done(), func() error { return t.keepAlive(id, to, *q) })
		if err != nil {
			return err
		}
		defer free()
		t.refreshCommit(q)
	case pace > 0 && len(q.Entries) < maxAppendEntries: // a full append means that the observer lags
		t.of.feed.pause(id, pace, t.of.lifetime.Done())
		t.refreshCommit(q)
	}
	err := t.NetworkTransport.AppendEntries(id, to, q, a)
	if observer && err == nil && a.Success {
		t.of.feed.accepted(id, q.LeaderCommitIndex)
	}
	return err
}

// keepAlive sends an append without its entries, so that an observer that waits for a slot does not report a stall.
func (t transport) keepAlive(id raft.ServerID, to raft.ServerAddress, q raft.AppendEntriesRequest) error {
	if !t.of.Elected() || t.of.raft.CurrentTerm() != q.Term {
		return raft.ErrLeadershipLost
	}
	q.Entries = nil
	capCommit(&q)
	return t.NetworkTransport.AppendEntries(id, to, &q, &raft.AppendEntriesResponse{})
}

// refreshCommit updates the commit index of an append that has waited. The term is read second: if it is still
// the append's, then the commit index belongs to the log that the append came from.
func (t transport) refreshCommit(q *raft.AppendEntriesRequest) {
	if committed := t.of.raft.CommitIndex(); t.of.raft.CurrentTerm() == q.Term {
		q.LeaderCommitIndex = max(q.LeaderCommitIndex, committed)
		capCommit(q)
	}
}

func sizeOf(q *raft.AppendEntriesRequest) (size int) {
	for _, l := range q.Entries {
		size += len(l.Data)
	}
	return size
}
