package consensus

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/cluster/datadir"
)

// leadership holds the leadership state that Raft does not track.
type leadership struct {
	// mu guards the fields below.
	mu      sync.Mutex
	changed chan struct{} // closed at the next change
	term    uint64        // the last term in which this member led and had applied all earlier commits (passed a Raft barrier)
}

// notify wakes the goroutines that wait for a change.
func (l *leadership) notify() {
	l.mu.Lock()
	defer l.mu.Unlock()
	close(l.changed)
	l.changed = make(chan struct{})
}

func (l *leadership) passed(term uint64) {
	l.mu.Lock()
	l.term = term
	l.mu.Unlock()
}

// barrier returns the last term in which this member completed a Raft barrier as leader.
func (l *leadership) barrier() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.term
}

// Leadership returns a channel that is closed when the result of Leader or Leading next changes. Get the
// channel before calling those methods, and get a new one after it closes.
func (r *Raft) Leadership() <-chan struct{} {
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	return r.lead.changed
}

// Leader returns the leader's ID, if this member knows one.
func (r *Raft) Leader() (id string, ok bool) {
	_, leader := r.raft.LeaderWithID()
	return string(leader), leader != ""
}

// Leading reports whether this member is the leader and has passed a barrier in its term, so that all earlier
// commits are applied locally.
func (r *Raft) Leading() bool {
	_, ok := r.LeadingTerm()
	return ok
}

// leads is like Leading, but safe to call while Raft is starting.
func (r *Raft) leads() bool {
	select {
	case <-r.started:
		return r.Leading()
	default:
		return false
	}
}

// LeadingTerm returns the current term, and whether this member is Leading in it.
func (r *Raft) LeadingTerm() (term uint64, leading bool) {
	term = r.raft.CurrentTerm()
	return term, r.Elected() && r.lead.barrier() == term && r.store.Fault() == nil
}

// Elected reports whether this member was elected; it may not be Leading yet.
func (r *Raft) Elected() bool { return r.raft.State() == raft.Leader }

func (r *Raft) electedIn(term uint64) bool { return r.Elected() && r.raft.CurrentTerm() == term }

// Term returns the current term. It returns 0 until Disk.Admit allows appends and votes, because the member
// may have voted in a later term before it lost its log.
func (r *Raft) Term() uint64 {
	if r.Disk.Voteless() {
		return 0
	}
	return r.raft.CurrentTerm()
}

// watchLeadership turns Raft's events into Leadership notifications until the node closes.
func (r *Raft) watchLeadership() {
	seen := make(chan raft.Observation, 16)
	observer := raft.NewObserver(seen, false, func(o *raft.Observation) bool {
		_, ok := o.Data.(raft.LeaderObservation)
		return ok
	})
	r.raft.RegisterObserver(observer)
	defer r.raft.DeregisterObserver(observer)
	stopped := r.store.Stopped()
	for {
		select {
		case elected := <-r.raft.LeaderCh():
			if elected {
				r.takeOver()
			}
		case <-seen:
		case <-stopped:
			stopped = nil
			r.running.Go(r.leaveRaft)
		case <-r.lifetime.Done():
			return
		}
		r.lead.notify()
	}
}

// takeOver waits until all commits from earlier terms are applied locally.
func (r *Raft) takeOver() {
	for r.Elected() {
		term := r.raft.CurrentTerm()
		err := r.await(context.Background(), r.raft.Barrier(rpcTimeout))
		if err == nil && r.raft.CurrentTerm() == term {
			r.lead.passed(term)
			r.log.Info("this member leads the cluster", "term", term)
			return
		}
		select {
		case <-time.After(5 * time.Millisecond): // for example, a transfer is in progress
		case <-r.lifetime.Done():
			return
		}
	}
}

// leaveRaft shuts Raft down after the store has stopped. It first tries to transfer leadership. Afterwards
// the member neither votes nor responds (S11).
func (r *Raft) leaveRaft() {
	r.log.Error("the store stopped; this member leaves raft", "error", r.store.Fault())
	if r.store.Replaced() {
		if err := datadir.AskForResync(r.dir); err != nil {
			r.log.Error("could not schedule a resync for the next start", "error", err)
		}
	}
	if r.Elected() {
		if err := r.await(context.Background(), r.startTransfer("")); err != nil {
			r.log.Warn("could not transfer leadership before the restart", "error", err)
		}
	}
	r.raft.Shutdown().Error() // blocks; always nil (raft's future.go)
	r.lead.notify()
}

// ElectAlone starts an election immediately if this member is the only voter (S16). Raft normally waits one
// heartbeat timeout first, but checks for a leader at once when that timeout shrinks (ReloadConfig and
// followerNotifyCh in raft). So Raft starts with timeouts 1 ms above the defaults, and ElectAlone lowers
// them.
func (r *Raft) ElectAlone() error {
	voters := r.Voters()
	if len(voters) != 1 || voters[0] != r.self.ID {
		return nil
	}
	return r.Engine.ExpectHeartbeats(raft.DefaultConfig().HeartbeatTimeout)
}
