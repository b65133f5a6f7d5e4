package store

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store/raftlog"
)

func TestLog_RefusesToReplaceApplied(t *testing.T) {
	for name, replace := range map[string]func(*raftlog.Log) error{
		"truncate before the last applied": func(l *raftlog.Log) error { return l.DeleteRange(2, 4) },
		"truncate at the last applied":     func(l *raftlog.Log) error { return l.DeleteRange(3, 4) },
		"new term at the last applied":     func(l *raftlog.Log) error { return l.StoreLogs([]*raft.Log{{Index: 3, Term: 2}}) },
		"new term at an earlier entry":     func(l *raftlog.Log) error { return l.StoreLogs([]*raft.Log{{Index: 2, Term: 2}}) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newMember(t)
			s.mustCommit(configAt(1, "n1"), commandAt(2, profile("a")), commandAt(3, profile("b")))
			if err := s.Log().StoreLog(commandAt(4, profile("not applied"))); err != nil {
				t.Fatal(err)
			}
			if err := replace(s.Log()); !errors.Is(err, raftlog.ErrReplaced) || !s.Replaced() {
				t.Errorf("got %v, stopped: %v", err, s.Fault())
			}
		})
	}
}

func TestLog_ReplacesUnapplied(t *testing.T) {
	s := newMember(t)
	s.mustCommit(configAt(1, "n1"), commandAt(2, profile("a")))
	l := s.Log()
	err := errors.Join(
		l.StoreLogs([]*raft.Log{commandAt(3, profile("b")), commandAt(4, profile("c"))}),
		l.DeleteRange(3, 4),                           // truncated by a new leader
		l.StoreLogs([]*raft.Log{{Index: 2, Term: 1}}), // sent again
		l.StoreLogs([]*raft.Log{{Index: 3, Term: 2}}), // the new leader's entry
		l.DeleteRange(1, 2),                           // compaction
		l.StoreLogs([]*raft.Log{{Index: 4, Term: 2}}))
	if err != nil || s.Fault() != nil {
		t.Errorf("%v, %v", err, s.Fault())
	}
}
