package cluster

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/store"
)

// restoreDir replaces a member's data directory with an earlier copy.
func (m *member) restoreDir(copied string) {
	m.t.Helper()
	must(m.t, os.RemoveAll(m.dir))
	must(m.t, os.CopyFS(m.dir, os.DirFS(copied)))
}

func (m *member) copyDir() string {
	m.t.Helper()
	dir := filepath.Join(m.t.TempDir(), "copy")
	must(m.t, os.CopyFS(dir, os.DirFS(m.dir)))
	return dir
}

func (m *member) wantAside(names ...string) {
	m.t.Helper()
	for _, name := range names {
		found, err := filepath.Glob(filepath.Join(m.dir, "before-resync-*", name))
		if err != nil || len(found) != 1 {
			m.t.Errorf("set aside as %s: %v, %v", name, found, err)
		}
	}
}

func TestResync_OthersLostAppliedEntries(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	left, others := h.members[0], h.members[1:]
	left.write("everywhere")
	h.sameRecords()
	var copies []string
	for _, m := range h.members {
		m.kill()
	}
	for _, m := range others {
		copies = append(copies, m.copyDir())
	}
	for _, m := range h.members {
		m.start(Config{})
	}
	h.leader().write("lost")
	h.sameRecords()
	for _, m := range h.members {
		m.kill()
	}
	for i, m := range others {
		m.restoreDir(copies[i])
		m.offline(func(s *store.Store) { must(t, s.Log().SetUint64([]byte("CurrentTerm"), 100)) }) // simulates later elections
		m.start(Config{})
	}
	for i := range 5 {
		h.leader().write(fmt.Sprintf("since-%d", i))
	}

	left.start(Config{})
	eventually(t, "the member stops and requests a resync", func() error {
		if !left.store.Replaced() {
			return errors.New("still running")
		}
		_, err := os.Stat(filepath.Join(left.dir, "resync"))
		return err
	})
	left.kill()
	must(t, datadir.Resync(left.dir, left.log))
	left.wantAside("raft.db", "state")
	left.start(Config{})

	h.sameRecords()
	if diff := cmp.Diff([]string{"everywhere", "since-0", "since-1", "since-2", "since-3", "since-4"}, left.profiles()); diff != "" {
		t.Error(diff)
	}
	if n := len(h.leader().node.Voters()); n != 3 {
		t.Errorf("got %d voters, want 3", n)
	}
}

// One member is down, and another has lost entries that it acknowledged. If it voted for the lagging member,
// those entries would be lost permanently.
func TestResync_NoVoteUntilCaughtUp(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	whole, behind, lost := h.members[0], h.members[1], h.members[2]
	h.sameRecords()
	behind.kill()
	whole.write("acknowledged")
	lost.write("acknowledged too")
	whole.kill()
	lost.kill()
	must(t, os.Remove(filepath.Join(lost.dir, "raft.db")))
	must(t, datadir.Resync(lost.dir, lost.log))
	lost.wantAside("state")

	won := h.log.count("election won", "member="+behind.self.Name)
	behind.start(Config{})
	lost.listen(lost.self.Raft)
	opened := make(chan error, 1)
	go func() { opened <- lost.tryOpen(Config{}) }()
	elections := h.log.count("starting election", "member="+behind.self.Name)
	eventually(t, "the lagging member starts three elections", func() error {
		if n := h.log.count("Election timeout reached", "member="+behind.self.Name) - elections; n < 3 {
			return fmt.Errorf("%d times", n)
		}
		return nil
	})
	if h.log.count("election won", "member="+behind.self.Name) > won {
		t.Fatal("the lagging member was elected, losing acknowledged writes")
	}

	whole.start(Config{})
	must(t, <-opened)
	h.sameRecords()
	if diff := cmp.Diff([]string{"acknowledged", "acknowledged too"}, lost.profiles()); diff != "" {
		t.Error(diff)
	}
	if n := len(h.leader().node.Voters()); n != 3 {
		t.Errorf("got %d voters, want 3", n)
	}
}

// With two voters, the other one has every commit, but cannot be elected alone.
func TestResync_WorksInTwoVoterCluster(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	h.members[0].write("a")
	h.sameRecords()
	lost := h.members[1]
	lost.kill()
	must(t, os.Remove(filepath.Join(lost.dir, "raft.db")))
	must(t, datadir.Resync(lost.dir, lost.log))
	lost.start(Config{})
	h.leader().write("b")
	h.sameRecords()
	if diff := cmp.Diff([]string{"a", "b"}, lost.profiles()); diff != "" {
		t.Error(diff)
	}
}

// A removed member is still running, and the resyncing member still has it as a peer.
func TestResync_SkipsRemovedPeer(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 4)
	h.sameRecords()
	removed, lost := h.members[1], h.members[2]
	lost.kill()
	must(t, h.members[0].node.Remove(h.ctx(), removed.self.Name))
	must(t, os.Remove(filepath.Join(lost.dir, "raft.db")))
	must(t, datadir.Resync(lost.dir, lost.log))
	peers, err := datadir.PendingJoin(lost.dir)
	must(t, err)
	at := slices.IndexFunc(peers, func(p pki.JoinPeer) bool { return p.ID == removed.self.ID })
	peers[0], peers[at] = peers[at], peers[0]
	must(t, datadir.BeginJoining(lost.dir, peers)) // ask the removed member first

	lost.start(Config{})

	h.sameRecords()
	h.wantMembers("n1", "n3", "n4")
}

// A member that has lost its log and records must not create a new cluster.
func TestOpen_NoNewClusterAfterLosingLogAndRecords(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	lost := h.members[1]
	lost.kill()
	for _, name := range []string{"raft.db", "state"} {
		must(t, os.RemoveAll(filepath.Join(lost.dir, name)))
	}
	lost.listen(lost.self.Raft)
	must(t, datadir.Resync(lost.dir, lost.log))
	if err := lost.tryOpen(Config{}); !errors.Is(err, errLost) {
		t.Errorf("got %v", err)
	}
	j := h.joinFor()
	lost.open(Config{Join: &j})
	h.sameRecords()
}

// restartTampered restarts a member after deleting a record directly from its database.
func (m *member) restartTampered() {
	m.t.Helper()
	m.kill()
	found, err := filepath.Glob(filepath.Join(m.dir, "state", "*", "records.db"))
	if err != nil || len(found) != 1 {
		m.t.Fatalf("found %q, %v", found, err)
	}
	db, err := bolt.Open(found[0], 0o600, nil)
	must(m.t, err)
	must(m.t, db.Update(func(tx *bolt.Tx) error { return tx.Bucket([]byte("profiles")).Delete([]byte("a")) }))
	must(m.t, db.Close())
	m.start(Config{})
}

func TestResync_DivergentLeader(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.members[0].write("a")
	h.sameRecords()
	out := h.members[1]
	out.restartTampered()
	eventually(t, "the divergent member leads", func() error {
		if h.leader() == out {
			return nil
		}
		return errors.Join(errors.New("not yet"), h.leader().node.HandOver(h.ctx(), out.self.Name))
	})
	out.store.Outvoted(out.store.Applied(), false)
	eventually(t, "the member requests a resync", func() error {
		_, err := os.Stat(filepath.Join(out.dir, "resync"))
		return err
	})
	h.leader().write("b")
	peers, err := h.leader().node.Peers(h.ctx())
	must(t, err)
	for _, p := range peers {
		if is := p.Name == out.self.Name; p.Offline != is || strings.Contains(p.Reason, "copies the records of the others automatically") != is {
			t.Errorf("the leader reports %+v", p)
		}
	}
	out.kill()
	must(t, datadir.Resync(out.dir, out.log))
	out.wantAside("raft.db", "state")
	out.start(Config{})
	h.sameRecords()
}

// If no majority has the same records, operators choose the correct copy by making its member the leader.
func TestResync_CopiesFromLeader(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.members[0].write("a")
	h.sameRecords()
	right, wrong := h.members[2], h.members[:2]
	for _, m := range wrong {
		m.restartTampered()
	}
	eventually(t, "the intact member leads", func() error {
		if h.leader() == right {
			return nil
		}
		return errors.Join(errors.New("not yet"), h.leader().node.HandOver(h.ctx(), right.self.Name))
	})
	for _, m := range wrong {
		must(t, datadir.AskForResync(m.dir))
		m.kill()
		must(t, datadir.Resync(m.dir, m.log))
		m.start(Config{})
	}
	h.sameRecords()
	if diff := cmp.Diff([]string{"a"}, wrong[0].profiles()); diff != "" {
		t.Error(diff)
	}
}
