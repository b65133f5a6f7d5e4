package consensus

import (
	"context"
	"io"
	"log/slog"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/model"
)

// inboxTransport is a transport that receives only from the inbox, and nothing from other members.
type inboxTransport struct {
	*raft.InmemTransport
	inbox <-chan raft.RPC
}

func (u inboxTransport) Consumer() <-chan raft.RPC { return u.inbox }

type nopFSM struct{}

func (nopFSM) Apply(*raft.Log) any                  { return nil }
func (nopFSM) Snapshot() (raft.FSMSnapshot, error)  { return nil, raft.ErrNothingNewToSnapshot }
func (nopFSM) Restore(snapshot io.ReadCloser) error { return snapshot.Close() }

// follower returns a Raft with two entries of term 2, neither known to be committed.
func follower(t *testing.T) *Raft {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	disk := raft.NewInmemStore()
	check(disk.StoreLogs([]*raft.Log{{Index: 1, Term: 2, Type: raft.LogConfiguration, Data: raft.EncodeConfiguration(raft.Configuration{
		Servers: []raft.Server{{ID: "n1", Address: "one"}, {ID: "n2", Address: "two"}}})}, {Index: 2, Term: 2}}))
	check(disk.SetUint64([]byte(keyTerm), 2))
	r := &Raft{self: model.Member{ID: "n1"}, logs: chunkLogOn(t, disk, false), inbox: make(chan raft.RPC), started: make(chan struct{}),
		Disk: &Disk{quiet: newQuiet(t.Context(), disk.LastIndex)}}
	conf := settings("n1", slog.New(slog.DiscardHandler))
	conf.HeartbeatTimeout, conf.ElectionTimeout = time.Hour, time.Hour // never start an election
	_, trans := raft.NewInmemTransport("one")
	var err error
	r.raft, err = raft.NewRaft(conf, nopFSM{}, disk, disk, raft.NewInmemSnapshotStore(), inboxTransport{trans, r.inbox})
	check(err)
	close(r.started)
	t.Cleanup(func() { check(r.raft.Shutdown().Error()) })
	return r
}

func TestLearn_AdvancesCommitIndexWithoutAppend(t *testing.T) {
	r := follower(t)
	select {
	case <-learn(t.Context(), r, Word{Leader: "n2", Term: 2, Index: 2}):
	case <-time.After(time.Minute):
		t.Fatal("learn did not complete")
	}
	if at := r.CommitIndex(); at != 2 {
		t.Errorf("commit index %d, want 2", at)
	}
}

// A stale entry from an earlier leader must not be committed in place of the current leader's entry.
func TestLearn_IgnoresStaleEntry(t *testing.T) {
	r := follower(t)
	brief, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	select {
	case <-learn(brief, r, Word{Leader: "n2", Term: 3, Index: 2}):
	case <-brief.Done():
	}
	if at := r.CommitIndex(); at != 0 {
		t.Errorf("commit index %d, want 0: the local entry has term 2, not 3", at)
	}
}
