package consensus

import (
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// heartbeatEvery is the heartbeat interval. The leader contacts all followers together, so that the
	// process wakes only once.
	heartbeatEvery = 200 * time.Millisecond
	// SilentAfter is how long the leader may be silent before its followers check on it. It is almost two
	// heartbeat intervals.
	SilentAfter = 350 * time.Millisecond
	// leadingTimeout is Raft's heartbeat timeout on the leader. Raft sends a heartbeat of its own after a
	// tenth to a fifth of this time. That normally never happens, because heartbeater sends one sooner,
	// unless Raft's main loop is delayed, for example by a slow disk.
	leadingTimeout = 11 * heartbeatEvery
)

// heartbeater sends the leader's heartbeats.
type heartbeater struct{ *Raft }

// run sends heartbeats whenever this member is the leader, until the node closes. Otherwise it keeps Raft's
// timeout in step with the size of the cluster.
func (r heartbeater) run() {
	for grace := time.Duration(0); ; {
		changed := r.Leadership()
		led := r.Elected()
		if led {
			r.whileElected()
		}
		if now := r.Grace(); led || now != grace {
			grace = now
			r.expect(raft.DefaultConfig().HeartbeatTimeout + grace)
		}
		select {
		case <-r.resized:
		case <-changed:
		case <-r.lifetime.Done():
			return
		}
	}
}

func (r heartbeater) whileElected() {
	var lease time.Duration
	tick := time.NewTicker(heartbeatEvery)
	defer tick.Stop()
	for r.Elected() {
		if due := baseLease + r.Grace(); due != lease {
			lease = due
			r.expect(max(leadingTimeout, lease))
		}
		r.raft.VerifyLeader() // contacts all followers; a response with a later term deposes this leader
		select {
		case <-tick.C:
		case <-r.lifetime.Done():
			return
		}
	}
	r.Disk.quiet.release() // no longer the leader: release the idle appends
}

func (r heartbeater) expect(within time.Duration) {
	if err := r.Engine.ExpectHeartbeats(within); err != nil {
		r.log.Error("could not change the heartbeat timeout", "to", within, "error", err)
	}
}

// ExpectHeartbeats sets Raft's heartbeat and election timeouts, and the leader's lease, which may not exceed them.
func (e *Engine) ExpectHeartbeats(within time.Duration) error {
	e.mu.Lock()
	defer e.mu.Unlock()
	if err := e.setLease(min(baseLease+e.owner.Grace(), within)); err != nil {
		return err
	}
	set := e.raft.ReloadableConfig()
	set.HeartbeatTimeout, set.ElectionTimeout = within, within
	return e.raft.ReloadConfig(set)
}

// Contact tracks a follower's contact with its leader.
type Contact struct {
	missing chan struct{} // capacity 1

	mu    sync.Mutex // guards the fields below
	last  time.Time  // the last heartbeat, or a leader's first message
	term  uint64     // the latest term in which a leader sent entries or a snapshot
	alarm *time.Timer
}

func newContact() *Contact {
	c := &Contact{missing: make(chan struct{}, 1), last: time.Now()}
	c.alarm = time.AfterFunc(SilentAfter, c.Suspect)
	return c
}

// heard records a heartbeat. It replaces the timer instead of resetting it, to avoid needless wake-ups. A
// timer that was reset still wakes the process at its old deadline; a stopped timer usually does not.
func (c *Contact) heard() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = time.Now()
	c.alarm.Stop()
	c.alarm = time.AfterFunc(SilentAfter, c.Suspect)
}

// recordTermStart counts the first message of a term as a heartbeat. Otherwise the election would count as
// silence, and the new leader would be replaced before its first heartbeat is due.
func (c *Contact) recordTermStart(term uint64) {
	c.mu.Lock()
	first := term > c.term
	c.term = max(c.term, term)
	c.mu.Unlock()
	if first {
		c.heard()
	}
}

// Suspect triggers a check of whether the leader still responds.
func (c *Contact) Suspect() {
	select {
	case c.missing <- struct{}{}:
	default:
	}
}

// Missing returns a channel that receives a value when the leader has been silent for SilentAfter, when a
// connection from it closes, and after Suspect.
func (c *Contact) Missing() <-chan struct{} { return c.missing }

// Wait restarts the timer: Missing fires again after SilentAfter unless a heartbeat arrives.
func (c *Contact) Wait() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.alarm.Reset(SilentAfter)
}

// Silence returns the time since the last heartbeat.
func (c *Contact) Silence() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return time.Since(c.last)
}

// Last returns the term and index of the last local entry.
func (e *Engine) Last() (term, index uint64) {
	stats := e.raft.Stats()
	for _, key := range []string{"last_log_term", "last_snapshot_term"} { // either may be zero, depending on compaction
		t, _ := strconv.ParseUint(stats[key], 10, 64) // formatted by Raft, so it parses
		term = max(term, t)
	}
	return term, e.raft.LastIndex()
}
