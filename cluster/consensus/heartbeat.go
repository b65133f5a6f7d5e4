package consensus

import (
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// heartbeatEvery is how often a leader reaches all its followers, at the same moment: a
	// process that wakes for one of them may as well serve them all.
	heartbeatEvery = 200 * time.Millisecond
	// SilentAfter is how long a leader may be silent before its followers ask each other, and
	// it, whether it still responds. Then one heartbeat is missing, and almost another.
	SilentAfter = 350 * time.Millisecond
	// leadingTimeout is the heartbeat timeout of whoever leads. Raft sends heartbeats of its own
	// after a tenth to a fifth of it: they only come if its main loop is late with the common
	// ones, because a disk is slow, for example.
	leadingTimeout = 11 * heartbeatEvery
)

// beat is this member's as leader.
type beat struct{ *Raft }

// run sends the heartbeats while this member leads, until life ends.
func (r beat) run() {
	for {
		changed := r.Leadership()
		if r.Elected() {
			r.whileElected()
		}
		select {
		case <-changed:
		case <-r.life.Done():
			return
		}
	}
}

func (r beat) whileElected() {
	r.expect(leadingTimeout)
	defer r.expect(raft.DefaultConfig().HeartbeatTimeout)
	tick := time.NewTicker(heartbeatEvery)
	defer tick.Stop()
	for r.Elected() {
		r.raft.VerifyLeader() // it asks all followers at once; one that knows a later leader ends this one
		select {
		case <-tick.C:
		case <-r.life.Done():
			return
		}
	}
	r.Disk.quiet.stir() // what is held back has no leader any more
}

func (r beat) expect(within time.Duration) {
	if err := r.Engine.ExpectHeartbeats(within); err != nil {
		r.log.Error("could not change the heartbeat timeout", "to", within, "error", err)
	}
}

// ExpectHeartbeats sets how long raft waits for one, and for the end of an election.
func (e *Engine) ExpectHeartbeats(within time.Duration) error {
	return e.change(func(set *raft.ReloadableConfig) { set.HeartbeatTimeout, set.ElectionTimeout = within, within })
}

// Contact is that of a follower with its leader.
type Contact struct {
	missing chan struct{} // has room for one

	mu    sync.Mutex // held for what follows
	last  time.Time  // when a heartbeat came, or a leader's first message
	term  uint64     // the latest in which a leader has sent entries or a snapshot
	alarm *time.Timer
}

func newContact() *Contact {
	c := &Contact{missing: make(chan struct{}, 1), last: time.Now()}
	c.alarm = time.AfterFunc(SilentAfter, c.Suspect)
	return c
}

// heard is called for each heartbeat. The runtime wakes the process for a timer that was reset
// as if it had not been, and mostly does not for one that was stopped.
func (c *Contact) heard() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = time.Now()
	c.alarm.Stop()
	c.alarm = time.AfterFunc(SilentAfter, c.Suspect)
}

// heardInTerm counts the first message of a term as a heartbeat. Otherwise a new leader would be
// charged with the silence of its election, and be replaced before its first heartbeat is due.
func (c *Contact) heardInTerm(term uint64) {
	c.mu.Lock()
	first := term > c.term
	c.term = max(c.term, term)
	c.mu.Unlock()
	if first {
		c.heard()
	}
}

// Suspect has somebody look whether the leader still responds.
func (c *Contact) Suspect() {
	select {
	case c.missing <- struct{}{}:
	default:
	}
}

// Missing gets a value when the leader has been silent for SilentAfter, when a connection
// from it has ended, and after Suspect.
func (c *Contact) Missing() <-chan struct{} { return c.missing }

// Wait has Missing get another value after SilentAfter, unless a heartbeat comes first.
func (c *Contact) Wait() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.alarm.Reset(SilentAfter)
}

// Silence is how long ago the last heartbeat came.
func (c *Contact) Silence() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.last)
}

// Last is the end of the log here.
func (e *Engine) Last() (term, index uint64) {
	stats := e.raft.Stats()
	for _, key := range []string{"last_log_term", "last_snapshot_term"} { // either may be zero: entries are cut away
		t, _ := strconv.ParseUint(stats[key], 10, 64) // raft has printed it
		term = max(term, t)
	}
	return term, e.raft.LastIndex()
}
