package store

import (
	"fmt"
	"os"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// killed is a member as the end of the process leaves this one: with no file closed.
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

func founded(level int) *raft.Log {
	return commandAt(2, fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: level},
		Admin: model.User{Name: "admin"}}))
}

// What users write is synced with the log, and again with the records only now and then.
func TestWhatUsersWroteComesAgainFromTheLog(t *testing.T) {
	s := newMember(t)
	s.accepted(configAt(1, "n1"), founded(fsm.Level))
	const last = 20
	for i := uint64(3); i <= last; i++ {
		s.accepted(commandAt(i, profile(fmt.Sprint("p", i))))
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
		t.Errorf("the log brings the records to entry %d, and they differ", left.Applied())
	}
}

// A member must not forget what it has acted upon, nor have the release before meet a
// file that only this one can recover.
func TestWhatMembersGoByIsSyncedWithTheRecords(t *testing.T) {
	for _, level := range []int{fsm.FirstLevel, fsm.Level} {
		s := newMember(t)
		s.accepted(configAt(1, "n1"), founded(level), commandAt(3, profile("a")))
		if at := s.killed().Applied(); level == fsm.FirstLevel && at != 3 {
			t.Errorf("in a cluster at level %d the records are at entry %d", level, at)
		}
		s.accepted(commandAt(4, newArchive(1, 1).announced()))
		if at := s.killed().Applied(); at != 4 {
			t.Errorf("at level %d an archive was announced in entry 4, and the records are at %d", level, at)
		}
	}
}

func TestWhatUsersWriteDoesNotWakeWhoOnlyHeedsWhatMembersGoBy(t *testing.T) {
	s := newMember(t)
	s.accepted(configAt(1, "n1"), founded(fsm.Level))
	for i, c := range []struct {
		command fsm.Command
		steers  bool
	}{{profile("a"), false}, {fsm.New(fsm.OpProbe, fsm.Probe{Member: "n1"}), false}, {newArchive(1, 1).announced(), true}} {
		changed, steered := s.Changed(), s.Steered()
		s.accepted(commandAt(uint64(3+i), c.command))
		if !isClosed(changed) || isClosed(steered) != c.steers {
			t.Errorf("%s: who heeds all changes was woken: %v; who heeds what members go by: %v", c.command.Op, isClosed(changed), isClosed(steered))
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
