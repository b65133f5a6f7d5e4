package consensus

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// beat sends a heartbeat of n2, and returns the response.
func (r receiver) beat(term uint64) raft.RPCResponse {
	response := make(chan raft.RPCResponse, 1)
	r.heartbeat(raft.RPC{Command: &raft.AppendEntriesRequest{RPCHeader: fromLeader, Term: term}, RespChan: response})
	return <-response
}

// An entry with the successor's term and the index of one of the successor's entries is never replaced, so
// the members would disagree for good.
func TestHeartbeat_DeposedLeaderAppendsNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := leading(t)
		synctest.Wait() // the main loop has checked that it leads, and waits for work
		last := r.raft.LastIndex()

		wantAccepted(t, receiver{r}.beat(r.raft.CurrentTerm()+1))
		err := r.raft.Apply([]byte("write"), 0).Error()

		if !errors.Is(err, raft.ErrNotLeader) {
			t.Errorf("the write ended with %v, want %v", err, raft.ErrNotLeader)
		}
		var entry raft.Log
		if r.Disk.GetLog(last+1, &entry) == nil {
			t.Errorf("appended an entry with the term %d", entry.Term)
		}
	})
}

func TestHeartbeat_AnsweredDuringSlowAppend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, log := followerWithTail(t)
		wantAccepted(t, r.beat(3))
		log.delay = time.Minute
		go r.appendEntries(appendAfter(20, 2, entries(21, 21, 3)))
		synctest.Wait()

		began := time.Now()
		for range 3 {
			wantAccepted(t, r.beat(3))
		}
		if took := time.Since(began); took != 0 {
			t.Errorf("the heartbeats took %s", took)
		}
		if succeeded(r.beat(2)) {
			t.Error("accepted a heartbeat of a deposed leader")
		}
	})
}

func TestHeartbeat_RestartsElectionTimer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, _ := followerWithTail(t)
		for range 3 {
			wantAccepted(t, r.beat(3))
			time.Sleep(time.Minute)
			if silent := time.Since(r.raft.LastContact()); silent != time.Minute {
				t.Fatalf("Raft has not heard its leader for %s", silent)
			}
		}
	})
}
