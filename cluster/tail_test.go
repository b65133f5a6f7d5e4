package cluster

import (
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store"
)

// leaveTail appends uncommitted entries to a stopped member's log, like a leader that has lost its followers.
func (m *member) leaveTail(term uint64, entries int) {
	m.t.Helper()
	s, err := store.Open(m.dir, store.Options{Log: m.log})
	must(m.t, err)
	last, err := s.Log().LastIndex()
	must(m.t, err)
	var tail []*raft.Log
	for i := range entries {
		tail = append(tail, &raft.Log{Index: max(last, s.Applied()) + 1 + uint64(i), Term: term, Type: raft.LogCommand,
			Data: createProfile(fmt.Sprint("uncommitted-", i)).Encode()})
	}
	must(m.t, errors.Join(s.Log().StoreLogs(tail), s.Close()))
}

func TestUncommittedTail_FormerLeaderAppendsAgain(t *testing.T) {
	t.Parallel()
	for name, snapshot := range map[string]bool{"at the start of its log": false, "after a snapshot": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := newCluster(t, 3)
			former := h.leader()
			for _, m := range h.members {
				must(t, m.node.ReadIndex(h.ctx()))
				must(t, m.node.Compact(h.ctx(), 0))
			}
			term := former.node.State().Term
			for _, m := range h.members {
				m.kill()
			}
			former.leaveTail(term, 200)
			for _, m := range h.members {
				if m != former {
					m.start(Config{})
				}
			}
			leader := h.leader()
			if snapshot {
				must(t, leader.node.Compact(h.ctx(), 0))
			}
			former.start(Config{})
			index := leader.write("committed").Index
			eventually(t, "the former leader's log ends where the leader's does", func() error {
				if n := h.log.count("member="+former.self.Name, `msg="Installed remote snapshot"`); n > 5 {
					t.Fatalf("the former leader installed %d snapshots", n)
				}
				if got, want := former.node.State(), leader.node.State(); got.Last != want.Last || got.Applied < index {
					return fmt.Errorf("got %+v, want %+v", got, want)
				}
				return nil
			})
			former.write("through the former leader")
			if got := former.profiles(); len(got) != len(leader.profiles()) {
				t.Errorf("the former leader has the profiles %v", got)
			}
		})
	}
}
