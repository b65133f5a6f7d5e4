package consensus

import (
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

// electedPair returns the leader of two voters, and a function that cuts it off.
func electedPair(t *testing.T) (leader *raft.Raft, cutOff func()) {
	_, a := raft.NewInmemTransport("a")
	_, b := raft.NewInmemTransport("b")
	a.Connect("b", b)
	b.Connect("a", a)
	for _, link := range []*raft.InmemTransport{b, a} {
		conf, logs := settings(string(link.LocalAddr()), slog.New(slog.DiscardHandler)), raft.NewInmemStore()
		r, err := raft.NewRaft(conf, &raft.MockFSM{}, logs, logs, raft.NewInmemSnapshotStore(), link)
		check(t, err)
		t.Cleanup(func() { check(t, r.Shutdown().Error()) })
		leader = r
	}
	check(t, leader.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "a", Address: "a"}, {ID: "b", Address: "b"}}}).Error())
	<-leader.LeaderCh()
	return leader, func() {
		a.DisconnectAll()
		b.DisconnectAll()
	}
}

func TestLease_GrowsWithGrace(t *testing.T) {
	for _, grace := range []time.Duration{0, longestGrace} {
		synctest.Test(t, func(t *testing.T) {
			leader, cutOff := electedPair(t)
			e := &Engine{raft: leader, owner: fixedGrace(grace)}
			check(t, e.ExpectHeartbeats(baseLease+longestGrace))
			check(t, leader.Barrier(0).Error())
			cutOff()
			began := time.Now()
			<-leader.LeaderCh()
			if stayed := time.Since(began).Round(100 * time.Millisecond); stayed != baseLease+grace {
				t.Errorf("with a grace of %s, the leader stayed for %s", grace, stayed)
			}
			check(t, e.ExpectHeartbeats(baseLease)) // Raft refuses a timeout below the lease
		})
	}
}

type fixedGrace time.Duration

func (g fixedGrace) Grace() time.Duration { return time.Duration(g) }
