package store

import (
	"fmt"
	"os"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// killed opens a copy of the store's files as a killed process would leave them.
func (s *member) killed() *member {
	s.t.Helper()
	left := &member{t: s.t, dir: s.t.TempDir()}
	if err := os.CopyFS(left.dir, os.DirFS(s.dir)); err != nil {
		s.t.Fatal(err)
	}
	left.reopen()
	s.t.Cleanup(left.close)
	return left
}

func clusterInit(level int) *raft.Log {
	return commandAt(2, fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: level},
		Admin: model.User{Name: "admin"}}))
}

// User data is synced to disk in the log, but only occasionally in the records file.
func TestApply_UserDataReplayedFromLog(t *testing.T) {
	s := newMember(t)
	s.mustCommit(configAt(1, "n1"), clusterInit(fsm.Level))
	const last = 20
	for i := uint64(3); i <= last; i++ {
		s.mustCommit(commandAt(i, profile(fmt.Sprint("p", i))))
	}
	left := s.killed()
	if at := left.Applied(); at != 2 {
		t.Errorf("the records are at entry %d: each write was synced with them", at)
	}
	again, err := pendingIn(left.Log(), left.Applied(), last)
	if err != nil {
		t.Fatal(err)
	}
	left.Apply(again)
	if left.Applied() != last || left.digest() != s.digest() {
		t.Errorf("after replay the records are at entry %d, or their digest differs", left.Applied())
	}
}

// State that members act on is synced at once. At the first protocol level all state is synced at once,
// because the previous release cannot recover from a checkpoint.
func TestApply_ControlStateSynced(t *testing.T) {
	for _, level := range []int{fsm.FirstLevel, fsm.Level} {
		s := newMember(t)
		s.mustCommit(configAt(1, "n1"), clusterInit(level), commandAt(3, profile("a")))
		if at := s.killed().Applied(); level == fsm.FirstLevel && at != 3 {
			t.Errorf("in a cluster at level %d the records are at entry %d", level, at)
		}
		s.mustCommit(commandAt(4, newArchive(1, 1).announceCommand()))
		if at := s.killed().Applied(); at != 4 {
			t.Errorf("at level %d an archive was announced in entry 4, and the records are at %d", level, at)
		}
	}
}

func TestSteered_DoesNotFireForUserData(t *testing.T) {
	s := newMember(t)
	s.mustCommit(configAt(1, "n1"), clusterInit(fsm.Level))
	for i, c := range []struct {
		command fsm.Command
		steers  bool
	}{{profile("a"), false}, {fsm.New(fsm.OpProbe, fsm.Probe{Member: "n1"}), false}, {newArchive(1, 1).announceCommand(), true}} {
		changed, steered := s.Changed(), s.Steered()
		s.mustCommit(commandAt(uint64(3+i), c.command))
		if !isClosed(changed) || isClosed(steered) != c.steers {
			t.Errorf("%s: Changed fired: %v, Steered fired: %v", c.command.Op, isClosed(changed), isClosed(steered))
		}
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
