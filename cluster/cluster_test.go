package cluster

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestOpen_SingleMemberRestart(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	m := h.members[0]
	m.write("before")
	m.kill()
	m.start(Config{Init: &fsm.ClusterInit{Cluster: model.Cluster{ID: "another"}}})
	m.write("after")
	if diff := cmp.Diff([]string{"after", "before"}, m.profiles()); diff != "" {
		t.Error("profiles (-want +got):\n" + diff)
	}
	record, err := consensus.Record(m.store)
	must(t, err)
	if record.ID != "test" {
		t.Errorf("the restart replaced the existing cluster with %q", record.ID)
	}
}

func TestOpen_NeitherInitNorJoin(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	err := h.add("n2").tryOpen(Config{})
	if err == nil || !strings.Contains(err.Error(), "neither creating nor joining a cluster") {
		t.Errorf("got %v, want an error about neither creating nor joining", err)
	}
}

func TestReadIndex_SeesAllWrites(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	for _, m := range h.members {
		m.write("by " + m.self.Name)
		if got := m.profiles(); got[len(got)-1] != "by "+m.self.Name {
			t.Errorf("%s answered a write before it was applied here: %v", m.self.Name, got)
		}
	}
	for _, m := range h.members {
		must(t, m.node.ReadIndex(h.ctx()))
		if diff := cmp.Diff([]string{"by n1", "by n2", "by n3"}, m.profiles()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", m.self.Name, diff)
		}
	}
}

func TestPeers_OfflineMember(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.members[2].kill()
	must(t, h.members[1].node.ReadIndex(h.ctx()))
	peers, err := h.members[1].node.Peers(h.ctx())
	must(t, err)
	type row struct {
		name                   string
		voter, leader, offline bool
	}
	var got []row
	for _, p := range peers {
		got = append(got, row{p.Name, p.Voter, p.Leader, p.Offline})
		if !p.Offline && p.Applied == 0 {
			t.Errorf("%s is online with applied index 0", p.Name)
		}
	}
	want := []row{{"n1", true, true, false}, {"n2", true, false, false}, {"n3", true, false, true}}
	if diff := cmp.Diff(want, got, cmp.AllowUnexported(row{})); diff != "" {
		t.Error("peers (-want +got):\n" + diff)
	}
}

func TestPropose_RetryAppliedOnce(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	c := createProfile("once")
	first, err := h.members[1].node.Propose(h.ctx(), c)
	must(t, err)
	must(t, h.members[0].node.HandOver(h.ctx(), "n3"))
	for _, m := range h.members {
		again, err := m.node.Propose(h.ctx(), c)
		must(t, err)
		if again.Index != first.Index || again.Code != first.Code {
			t.Errorf("through %s: answered %+v, the first time %+v", m.self.Name, again, first)
		}
	}
}

// The API accepts a profile of this size on any member, so the leader must accept it too.
func TestPropose_LargestProfile(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	large := model.Profile{Name: "large", Params: map[string]any{"k": strings.Repeat("x", 1<<20-100)}}
	a, err := h.members[1].node.Propose(h.ctx(), fsm.New(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: large}).GivenBy(admin(), fsm.FirstLevel))
	if err != nil || a.Err() != nil {
		t.Errorf("answered %+v: %v", a, err)
	}
}

// The followers replace a leader whose process has exited, without waiting for Raft's timeout.
func TestElection_LeaderCrash(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	leader := h.leader()
	h.sameRecords()
	h.disableRaftTimeout()
	leader.kill()
	h.leader().write("after")
	leader.start(Config{})
}

// Raft's timeout stays on: an append that is still being written can make the followers choose a candidate who then loses.
func TestPropose_LeaderCrash(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	follower, leader := h.members[1], h.leader()
	done := make(chan error, 1)
	stop := make(chan struct{})
	go func() {
		for i := 0; ; i++ {
			select {
			case <-stop:
				done <- nil
				return
			default:
			}
			name := "p" + strings.Repeat("x", i)
			if a, err := follower.node.Propose(context.Background(), createProfile(name)); err != nil || a.Code != "" {
				done <- errors.Join(err, a.Err())
				return
			}
		}
	}()
	eventually(t, "writes succeed", func() error { return atLeast(5, len(follower.profiles())) })
	leader.kill()
	h.leader()
	before := len(follower.profiles())
	eventually(t, "writes succeed again", func() error { return atLeast(before+5, len(follower.profiles())) })
	close(stop)
	must(t, <-done)
	leader.start(Config{})
}

func atLeast(want, got int) error {
	if got < want {
		return errors.New("not yet")
	}
	return nil
}

func TestReadIndex_IdleNewLeader(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.members[0].write("a")
	must(t, h.members[0].node.HandOver(h.ctx(), "n2")) // the log now ends with a no-op and a barrier
	for _, m := range h.members {
		must(t, m.node.ReadIndex(h.ctx()))
	}
	for _, m := range h.members {
		must(t, m.node.Compact(h.ctx(), 0)) // compacts those entries too
		must(t, m.node.ReadIndex(h.ctx()))
	}
}

func TestConfirm_StaleTerm(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	leader := h.leader().node
	term, _ := leader.raft.LeadingTerm()
	must(t, leader.confirmTerm(h.ctx(), term))
	var moved *port.NotLeaderError
	if err := leader.confirmTerm(h.ctx(), term-1); !errors.As(err, &moved) {
		t.Errorf("a leader of an earlier term was confirmed: %v", err)
	}
	h.members[1].kill()
	must(t, leader.confirmTerm(h.ctx(), term))
}

func TestHandOver_NamedOrAnyVoter(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	for _, to := range []string{"n2", "n3", "n2", "n1"} {
		changed := h.members[2].node.Leadership()
		must(t, h.members[2].node.HandOver(h.ctx(), to)) // the caller may or may not be the leader
		eventually(t, to+" leads", func() error {
			if l := h.leader(); l.self.Name != to {
				return errors.New(l.self.Name + " leads")
			}
			return nil
		})
		select {
		case <-changed:
		case <-h.ctx().Done():
			t.Error("n3 was not notified of the leader change")
		}
	}
	must(t, h.members[1].node.HandOver(h.ctx(), ""))
	if l := h.leader(); l.self.Name == "n1" {
		t.Error("n1 is still the leader after HandOver")
	}
	if err := h.members[0].node.HandOver(h.ctx(), "nobody"); model.KindOf(err) != model.NotFound {
		t.Errorf("unknown target: got %v, want NotFound", err)
	}
}

func TestHandOver_DeadTarget(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.members[2].kill()
	err := h.members[0].node.HandOver(h.ctx(), "n3")
	if model.KindOf(err) != model.Unavailable || !strings.Contains(err.Error(), "the leader is") {
		t.Errorf("got %v", err)
	}
	h.members[0].write("served on")
}

func TestRestart_KeepsQueuedCalls(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	leader, m := h.leader().self.ID, h.members[1]
	m.stop()
	answered := make(chan error, 1)
	go func() { answered <- h.members[0].node.Ping(h.ctx(), m.self.ID) }()
	h.members[0].write("meanwhile")
	m.start(Config{LeaderHint: leader})
	m.write("first thing")
	must(t, <-answered)
}

func TestPropose_NoQuorumErrorSuggestsFix(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.members[0].kill()
	h.members[1].kill()
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	_, err := h.members[2].node.Propose(ctx, createProfile("never"))
	if model.KindOf(err) != model.Unavailable || !strings.Contains(err.Error(), "ha peers") {
		t.Errorf("got %v", err)
	}
	h.members[0].start(Config{})
	h.members[1].start(Config{})
	h.leader().write("back")
}

func TestApply_UnknownEntryStopsMember(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	leader := h.leader().node
	// Append directly, because Propose would refuse the entry.
	if _, err := leader.raft.Apply(h.ctx(), []byte(`{"op":"from.the.future"}`)); err == nil || !strings.Contains(err.Error(), "this member has stopped") {
		t.Fatal(err)
	}
	eventually(t, "the leader stops", func() error {
		if leader.Store.Fault() == nil {
			return errors.New("still running")
		}
		return nil
	})
	// No member accepts writes: the next leader stops at the same entry, and the last member has no majority.
	for _, m := range h.members {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		if _, err := m.node.Propose(ctx, createProfile("late")); model.KindOf(err) != model.Unavailable {
			t.Errorf("%s: got %v, want Unavailable", m.self.Name, err)
		}
		cancel()
		if len(m.profiles()) > 0 {
			t.Errorf("%s skipped the entry", m.self.Name)
		}
	}
	eventually(t, "a majority has stopped", func() error {
		stopped := 0
		for _, m := range h.members {
			if m.store.Fault() != nil {
				stopped++
			}
		}
		return atLeast(2, stopped)
	})
	if h.leading() != nil {
		t.Error("there is still a leader")
	}
	for _, m := range h.members { // without a quorum, the cleanup cannot compare records
		must(t, m.node.Close())
		must(t, m.store.Close())
		m.node = nil
	}
}

func TestPropose_UnknownCommand(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	for _, m := range h.members {
		_, err := m.node.Propose(h.ctx(), fsm.New("from.the.future", struct{}{}))
		if err == nil || !strings.Contains(err.Error(), "not known to this version") {
			t.Errorf("through %s: %v", m.self.Name, err)
		}
	}
}
