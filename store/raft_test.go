package store

import (
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store/fsm"
)

// applier is a minimal raft.FSM adapter for the store.
type applier struct{ *member }

func (f applier) Apply(l *raft.Log) any { return f.ApplyBatch([]*raft.Log{l})[0] }

func (f applier) ApplyBatch(logs []*raft.Log) []any {
	entries, answers := make([]Entry, len(logs)), make([]any, len(logs))
	for i, l := range logs {
		entries[i] = Entry{Index: l.Index, Term: l.Term, Data: l.Data}
		if l.Type == raft.LogConfiguration {
			entries[i].Data, entries[i].Config = nil, l.Data
		}
	}
	for i, a := range f.Store.Apply(entries) {
		answers[i] = a
	}
	return answers
}

// raftCluster is a cluster of real Raft instances on stores, connected in memory.
type raftCluster struct {
	t      *testing.T
	net    map[string]*raft.InmemTransport
	raft   map[string]*raft.Raft
	member map[string]*member
}

func newRaftCluster(t *testing.T) *raftCluster {
	return &raftCluster{t: t, net: map[string]*raft.InmemTransport{}, raft: map[string]*raft.Raft{}, member: map[string]*member{}}
}

func (c *raftCluster) start(name string) {
	c.t.Helper()
	if c.member[name] == nil {
		c.member[name] = newMember(c.t)
	}
	_, transport := raft.NewInmemTransport(raft.ServerAddress(name))
	for other, theirs := range c.net {
		theirs.Connect(raft.ServerAddress(name), transport)
		transport.Connect(raft.ServerAddress(other), theirs)
	}
	c.net[name] = transport
	s := c.member[name]
	cache, err := raft.NewLogCache(16, s.Log())
	if err != nil {
		c.t.Fatal(err)
	}
	r, err := raft.NewRaft(configOf(name), applier{s}, cache, s.Log(), s.Snapshots(), transport)
	if err != nil {
		c.t.Fatal(err)
	}
	c.raft[name] = r
	c.t.Cleanup(func() { c.stop(name) })
}

func configOf(name string) *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(name)
	c.HeartbeatTimeout, c.ElectionTimeout = 2*time.Second, 2*time.Second
	c.LeaderLeaseTimeout, c.CommitTimeout = 2*time.Second, 5*time.Millisecond
	c.TrailingLogs = 0
	c.NoSnapshotRestoreOnStart = true
	c.Logger = hclog.NewNullLogger()
	return c
}

// stop shuts Raft down and reopens the store, as a restart does.
func (c *raftCluster) stop(name string) {
	c.t.Helper()
	r := c.raft[name]
	if r == nil {
		return
	}
	delete(c.raft, name)
	delete(c.net, name)
	for _, theirs := range c.net {
		theirs.Disconnect(raft.ServerAddress(name))
	}
	if err := r.Shutdown().Error(); err != nil {
		c.t.Errorf("shut down %s: %v", name, err)
	}
	c.member[name].reopen()
}

func (c *raftCluster) must(f raft.Future) {
	c.t.Helper()
	if err := f.Error(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *raftCluster) until(what string, ok func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(5 * time.Minute); !ok(); {
		if time.Now().After(deadline) {
			c.t.Fatalf("%s: not within five minutes", what)
		}
		select {
		case <-c.t.Context().Done():
		case <-time.After(time.Millisecond):
		}
	}
}

func (c *raftCluster) propose(name string, data []byte) {
	c.t.Helper()
	f := c.raft[name].Apply(data, 5*time.Minute)
	c.must(f)
	if err := f.Response().(fsm.Answer).Err(); err != nil {
		c.t.Fatal(err)
	}
}

func (c *raftCluster) awaitLeader(name string) {
	c.t.Helper()
	c.until(name+" leads", func() bool { return c.raft[name].State() == raft.Leader })
}

func TestRaft_CompactRestartJoin(t *testing.T) {
	c, load := newRaftCluster(t), newArchive(5*fsm.ChunkSize+9, 1)
	c.start("n1")
	c.must(c.raft["n1"].BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "n1", Address: "n1"}}}))
	c.awaitLeader("n1")
	c.member["n1"].retain(1 << 20)
	start := c.member["n1"].copyAt("start")
	c.propose("n1", load.announceCommand().Encode())
	for _, chunk := range load.Chunks() {
		c.propose("n1", fsm.EncodeChunk(chunk))
	}
	c.must(c.raft["n1"].Barrier(0))
	c.must(c.raft["n1"].Snapshot())
	if has, err := c.member["n1"].Log().HasStub(load.Digest); has || err != nil {
		t.Fatalf("after a snapshot the log has a stub: %v, %v", has, err)
	}
	if r := c.member["n1"].replayed(start); r.Count != 1 || r.Digest != c.member["n1"].digest() {
		t.Errorf("replay of the commands before the snapshot: %+v", r)
	}
	c.stop("n1")
	c.start("n1")
	c.awaitLeader("n1")
	c.start("n2")
	c.must(c.raft["n1"].AddVoter("n2", "n2", 0, 0))
	c.propose("n1", profile("a").Encode())
	c.awaitInSync("n1", "n2")
	c.member["n2"].wantArchive(load)
	if first, _ := c.member["n2"].Log().FirstIndex(); first <= uint64(len(load.Chunks())) {
		t.Errorf("n2 has entry %d in its log: it was not sent a snapshot", first)
	}
}

func (c *raftCluster) awaitInSync(a, b string) {
	c.t.Helper()
	c.until(b+" catches up with "+a, func() bool {
		return c.raft[a].CommitIndex() == c.raft[a].LastIndex() && c.member[a].Applied() == c.member[b].Applied() &&
			c.member[a].digest() == c.member[b].digest()
	})
}

func TestRaft_LaggingFollowerSnapshot(t *testing.T) {
	c := newRaftCluster(t)
	names := []string{"n1", "n2", "n3"}
	var all raft.Configuration
	for _, name := range names {
		c.start(name)
		all.Servers = append(all.Servers, raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(name)})
	}
	c.must(c.raft["n1"].BootstrapCluster(all))
	c.until("a leader is elected", func() bool { return c.leader() != "" })
	leader := c.leader()
	away := names[0]
	if away == leader {
		away = names[1]
	}
	c.propose(leader, profile("before").Encode())
	c.awaitInSync(leader, away)
	c.stop(away)
	load := newArchive(3*fsm.ChunkSize, 1)
	c.propose(leader, load.announceCommand().Encode())
	for _, chunk := range load.Chunks() {
		c.propose(leader, fsm.EncodeChunk(chunk))
	}
	c.must(c.raft[leader].Snapshot())
	c.start(away)
	c.propose(leader, profile("after").Encode())
	c.awaitInSync(leader, away)
	c.member[away].wantArchive(load)
}

func (c *raftCluster) leader() string {
	for name, r := range c.raft {
		if r.State() == raft.Leader {
			return name
		}
	}
	return ""
}

var _ raft.BatchingFSM = applier{}
