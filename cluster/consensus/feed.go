package consensus

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/internal/throttle"
)

// The limits on replication to observers. Voters are exempt, so that a commit never waits for an observer.
const (
	// unpacedObservers is the number of observers up to which each gets every entry at once. Each further one adds
	// pacePerObserver to the pause before an append, so that the leader sends at most about 130 a second.
	unpacedObservers = 8
	pacePerObserver  = 10 * time.Millisecond
	longestPace      = 2 * time.Second

	// bulkAppend is the size from which an append needs one of bulkSlots. It keeps the slot for at most rpcTimeout,
	// so that a few slow links do not hold up the other observers.
	bulkAppend = 64 << 10
	bulkSlots  = 4
	// observerLimit replaces messageLimit. An observer needs several times the size of an append in memory.
	observerLimit = 1 << 20

	// dialSlots bounds the handshakes with observers, which would otherwise delay a new leader's first heartbeats to the
	// voters. A dial keeps its slot for at most dialSlotTime, since the observer may be unreachable.
	dialSlots    = 4
	dialSlotTime = 50 * time.Millisecond
)

// feed paces the leader's appends to observers. Entries that arrive during a pause travel together, so an
// observer syncs its disk and reads its records once for many commands.
type feed struct {
	servers func() []raft.Server // returns the latest configuration
	dials   throttle.Throttle

	mu        sync.Mutex // guards the fields below, and those of the observers
	observers map[raft.ServerID]*demand
	taken     int      // the number of slots in use
	queue     []*claim // the appends that wait for a slot, oldest first
}

// demand records whether somebody waits for an observer to apply an entry.
type demand struct {
	favored   bool          // see Favor
	wanted    uint64        // the index that is waited for
	committed uint64        // the last commit index that the observer has accepted
	wake      chan struct{} // capacity 1; ends a pause
}

func (d *demand) urgent() bool { return d.favored || d.wanted > d.committed }

// signal ends the pause of an observer that has become urgent.
func (d *demand) signal() {
	if d.urgent() {
		select {
		case d.wake <- struct{}{}:
		default:
		}
	}
}

func newFeed(servers func() []raft.Server) *feed {
	return &feed{servers: servers, dials: throttle.New(dialSlots, dialSlotTime), observers: map[raft.ServerID]*demand{}}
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
	f.with(id, func(d *demand) { d.wanted = index; d.signal() })
}

// Favor makes the leader send every entry to these members without a pause, until the next call.
func (r *Raft) Favor(members []string) {
	r.feed.mu.Lock()
	defer r.feed.mu.Unlock()
	for id, d := range r.feed.observers {
		favored := slices.Contains(members, string(id))
		if d.favored && !favored { // it may not have the entry yet that has ended its step
			d.wanted = max(d.wanted, d.committed+1)
		}
		d.favored = favored
		d.signal()
	}
}

func (f *feed) accepted(id raft.ServerID, committed uint64) {
	f.with(id, func(d *demand) { d.committed = committed })
}

// pause waits for between half of pace and all of it, unless somebody waits for the observer. The pause is longest while
// others queue for a package, so that their attestations travel together.
func (f *feed) pause(id raft.ServerID, pace time.Duration, done <-chan struct{}) {
	f.mu.Lock()
	if len(f.queue) > 0 {
		pace = longestPace
	}
	f.mu.Unlock()
	for over := time.After(pace/2 + rand.N(pace/2)); ; {
		var wake chan struct{}
		f.with(id, func(d *demand) {
			if !d.urgent() {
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
		return t.sendHeartbeat(id, to, q, a)
	}
	count, observer := t.of.feed.countObservers(id)
	switch pace := paceFor(count); {
	case !observer:
	case sizeOf(q) >= bulkAppend:
		shorten(q, observerLimit)
		free, err := t.of.feed.takeSlot(id, q.PrevLogEntry, t.of.lifetime.Done(), func() error { return t.keepAlive(id, to, *q) })
		if err != nil {
			return err
		}
		defer free()
		t.refreshCommit(q)
	case pace > 0 && len(q.Entries) < maxAppendEntries: // a full append means that the observer lags
		t.of.feed.pause(id, pace, t.of.lifetime.Done())
		t.refreshCommit(q)
	}
	if err := t.of.logs.load(q.Entries); err != nil {
		return err
	}
	err := t.appendPacked(id, to, q, a)
	if observer && err == nil && a.Success {
		t.of.feed.accepted(id, q.LeaderCommitIndex)
	}
	return err
}

// keepAlive sends an append without its entries, so that an observer that waits for a slot does not report a stall.
func (t transport) keepAlive(id raft.ServerID, to raft.ServerAddress, q raft.AppendEntriesRequest) error {
	if !t.of.electedIn(q.Term) {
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
		size += entrySize(l)
	}
	return size
}
