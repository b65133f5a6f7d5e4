package cluster

import (
	"fmt"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
)

// A member whose disk hangs must be reported as lagging, although it answers heartbeats and pings and
// reports no failure.
func TestFollower_LagsWhenDiskHangs(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	asked, hung := h.members[1], h.members[2]
	lagging := func(want ...string) func() error {
		return func() error {
			var a model.ReplicationAnswer
			err := asked.node.Call(h.ctx(), asked.self.ID, model.ReplicationPath, model.ReplicationQuestion{Members: asked.node.Voters()}, &a)
			if err != nil || !slices.Equal(a.Lagging, want) {
				return fmt.Errorf("got %v, %v", a.Lagging, err)
			}
			return nil
		}
	}
	eventually(t, "no member lags", lagging())
	hung.appends.Lock()
	func() {
		defer hung.appends.Unlock()
		eventually(t, "the hung member lags", lagging(hung.self.ID))
	}()
	eventually(t, "no member lags any more", lagging())
}

// Replication must resume as soon as a member is back. Raft's own backoff after failed appends would delay
// it by up to 10 s.
func TestReplication_NoBackoffWhileDown(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	down := h.members[2]
	down.kill()
	h.leader().write("while it is down")
	eventually(t, "heartbeats have failed for a while", func() error {
		if n := h.log.count("failed to heartbeat to", down.self.Raft); n < 10 {
			return fmt.Errorf("%d failures", n)
		}
		return nil
	})
	terms := h.log.count("this member leads the cluster")
	if n := h.log.count("failed to appendEntries to", down.self.Raft); n > 4*terms {
		t.Errorf("%d appends have failed in %d terms", n, terms)
	}
	down.start(Config{})
	must(t, down.store.WaitApplied(h.ctx(), h.leader().store.Applied()))
}

// The leader keeps the entries that a slow follower needs. Otherwise that follower would get a snapshot,
// and with it the whole package a second time.
func TestCompact_KeepsEntriesForSlowFollower(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	leader, slow := h.members[0], h.members[2]
	eventually(t, "a compaction keeps the entries that the slow follower needs", func() error {
		must(t, slow.node.ReadIndex(h.ctx()))
		slow.appends.Lock()
		defer slow.appends.Unlock()
		failed, needed := h.log.count("failed to appendEntries"), slow.node.State().Last
		for i := range 5 {
			leader.write(fmt.Sprint("after-", needed, "-", i))
		}
		must(t, leader.node.Compact(h.ctx(), 2))
		first, err := leader.store.Log().FirstIndex()
		if first <= needed {
			return err
		}
		if leader.node.Leading() && h.log.count("failed to appendEntries") == failed { // otherwise the machine was too busy: retry
			t.Fatalf("the log begins at %d, and the follower has it up to %d", first, needed)
		}
		return fmt.Errorf("the log begins at %d", first)
	})
}
