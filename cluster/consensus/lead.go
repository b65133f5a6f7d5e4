package consensus

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/cluster/datadir"
)

// leadership is what this member knows of who leads, beside raft.
type leadership struct {
	// mu is held to read or change what follows.
	mu      sync.Mutex
	changed chan struct{} // closed at the next change
	term    uint64        // the last term in which this member led and passed a barrier
}

// tell wakes whoever waits for a change.
func (l *leadership) tell() {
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

// barrier is the last term in which this member passed its barrier.
func (l *leadership) barrier() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.term
}

// Leadership is closed at the next change of who leads or of Leading. Ask for
// it before looking, and again after it was closed.
func (r *Raft) Leadership() <-chan struct{} {
	r.lead.mu.Lock()
	defer r.lead.mu.Unlock()
	return r.lead.changed
}

// Leader is the id of the member that leads, as far as this one knows.
func (r *Raft) Leader() (id string, ok bool) {
	_, leader := r.raft.LeaderWithID()
	return string(leader), leader != ""
}

// Leading reports whether this member leads and has passed a barrier of its term:
// everything that was committed before is applied here.
func (r *Raft) Leading() bool {
	_, ok := r.LeadingTerm()
	return ok
}

// leads is Leading, also while raft starts.
func (r *Raft) leads() bool {
	select {
	case <-r.started:
		return r.Leading()
	default:
		return false
	}
}

// LeadingTerm is the term in which this member leads, if it does.
func (r *Raft) LeadingTerm() (term uint64, leading bool) {
	term = r.raft.CurrentTerm()
	return term, r.Elected() && r.lead.barrier() == term && r.store.Fault() == nil
}

// Elected reports whether this member was elected; it may not be Leading yet.
func (r *Raft) Elected() bool { return r.raft.State() == raft.Leader }

// Term is the latest that this member knows, or 0 if it does not know in which later one
// it has voted.
func (r *Raft) Term() uint64 {
	if r.Disk.Voteless() {
		return 0
	}
	return r.raft.CurrentTerm()
}

// watchLeadership turns raft's signals into ours until life ends.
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
			r.running.Go(r.standDown)
		case <-r.life.Done():
			return
		}
		r.lead.tell()
	}
}

// takeOver waits until everything committed before this term is applied here.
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
		case <-time.After(5 * time.Millisecond): // a transfer is under way, say
		case <-r.life.Done():
			return
		}
	}
}

// standDown takes a member whose store stopped out of raft: it passes on its
// leadership if it can, and neither votes nor answers from then on (S11).
func (r *Raft) standDown() {
	r.log.Error("the store stopped; this member leaves raft", "error", r.store.Fault())
	if r.store.Replaced() {
		if err := datadir.AskForResync(r.dir); err != nil {
			r.log.Error("could not record that the next start copies the records of the other members", "error", err)
		}
	}
	if r.Elected() {
		if err := r.await(context.Background(), r.startTransfer("")); err != nil {
			r.log.Warn("could not transfer leadership before the restart", "error", err)
		}
	}
	r.raft.Shutdown().Error() // waits; it is always nil, says raft's future.go
	r.lead.tell()
}

// ElectAlone has the only voter of a cluster lead at once: nobody else could
// (S16). Raft waits one heartbeat timeout first, unless the timeout shrinks; a
// follower then looks at once whether it has heard of a leader (ReloadConfig
// and followerNotifyCh in raft). So raft is started a millisecond above its
// default timeouts, which are set here.
func (r *Raft) ElectAlone() error {
	voters := r.Voters()
	if len(voters) != 1 || voters[0] != r.self.ID {
		return nil
	}
	return r.Engine.ExpectHeartbeats(raft.DefaultConfig().HeartbeatTimeout)
}
