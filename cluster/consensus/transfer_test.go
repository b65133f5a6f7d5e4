package consensus

import (
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// fakeFollowers is a transport whose followers grant every request.
type fakeFollowers struct {
	*raft.InmemTransport
	of       *Raft
	slow     atomic.Bool // n2 takes 100 ms to answer appends with entries
	timedOut chan struct{}
}

func (f *fakeFollowers) Consumer() <-chan raft.RPC { return f.of.inbox }

func (*fakeFollowers) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

func (f *fakeFollowers) AppendEntries(id raft.ServerID, _ raft.ServerAddress, q *raft.AppendEntriesRequest, a *raft.AppendEntriesResponse) error {
	f.of.Disk.quiet.hold(id, q)
	a.Term, a.Success = q.Term, true
	f.of.Disk.quiet.confirm(id, q)
	f.of.followers.note(id, q, a, nil)
	if id == "n2" && len(q.Entries) > 0 && f.slow.Load() {
		time.Sleep(100 * time.Millisecond)
	}
	return nil
}

func (*fakeFollowers) RequestVote(_ raft.ServerID, _ raft.ServerAddress, q *raft.RequestVoteRequest, a *raft.RequestVoteResponse) error {
	a.Term, a.Granted = q.Term, true
	return nil
}

func (f *fakeFollowers) TimeoutNow(raft.ServerID, raft.ServerAddress, *raft.TimeoutNowRequest, *raft.TimeoutNowResponse) error {
	close(f.timedOut)
	return nil
}

// leading returns a real Raft that leads two fake followers.
func leading(t *testing.T) (*Raft, *fakeFollowers) {
	t.Helper()
	log := &faultyLog{InmemStore: raft.NewInmemStore()}
	voters := raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "one"}, {ID: "n2", Address: "two"}, {ID: "n3", Address: "three"}}}
	check(t, log.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(voters)}))
	r := receiving(t, newDisk(t.Context(), log, "data", false, appliedAt(1)))
	conf := settings("n1", slog.New(slog.DiscardHandler))
	conf.PreVoteDisabled = true
	_, trans := raft.NewInmemTransport("one")
	followers := &fakeFollowers{InmemTransport: trans, of: r, timedOut: make(chan struct{})}
	var err error
	r.raft, err = raft.NewRaft(conf, nopFSM{}, r.Disk, r.Disk, raft.NewInmemSnapshotStore(), followers)
	check(t, err)
	t.Cleanup(func() { check(t, r.raft.Shutdown().Error()) })
	<-r.raft.LeaderCh()
	check(t, r.raft.Barrier(0).Error())
	return r, followers
}

// A leadership transfer that starts during an append queues a second append. Under load an empty append may
// come in between, so the transfer's append carries nothing new. It must still be sent without delay.
func TestTransfer_NotDelayedIfTargetIsUpToDate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, followers := leading(t)
		synctest.Wait()
		followers.slow.Store(true)
		check(t, r.raft.Barrier(0).Error()) // committed by n3
		time.Sleep(50 * time.Millisecond)
		last := r.raft.LastIndex()
		r.Disk.quiet.confirm("n2", &raft.AppendEntriesRequest{Term: r.raft.CurrentTerm(), PrevLogEntry: last, LeaderCommitIndex: last})
		ended := make(chan error, 1)
		go func() { ended <- r.Transfer(t.Context(), "n2") }()
		select {
		case <-followers.timedOut:
		case err := <-ended:
			t.Errorf("n2 was never asked to stand for election: %v", err)
		}
	})
}

func TestTransfer_HeartbeatRacesTimeoutNow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := followerWithTail(t)
		wantAccepted(t, r.appendEntries(appendAfter(20, 2, nil)))
		beaten := make(chan raft.RPCResponse, 1)
		r.raft.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
			if o.Data == raft.Candidate { // Raft has not yet noted that this election is a leadership transfer
				go r.heartbeat(raft.RPC{Command: appendAfter(0, 0, nil), RespChan: beaten})
				time.Sleep(time.Millisecond)
			}
			return false
		}))
		check(t, r.handle(raft.RPC{Command: &raft.TimeoutNowRequest{RPCHeader: fromLeader}}).Error)
		<-beaten
		synctest.Wait()
		if state, term := r.raft.State(), r.raft.CurrentTerm(); state != raft.Candidate || term != 4 {
			t.Errorf("%s in term %d, want a candidate in term 4", state, term)
		}
	})
}
