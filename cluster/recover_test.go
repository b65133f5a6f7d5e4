package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

func (m *member) writePeersFile(text string) {
	m.t.Helper()
	must(m.t, os.WriteFile(filepath.Join(m.dir, "peers.json"), []byte(text), 0o600))
}

func TestRecover_SingleSurvivor(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.members[0].write("before")
	h.sameRecords()
	for _, m := range h.members {
		m.kill()
	}
	last := h.members[2]
	last.writePeersFile(fmt.Sprintf(`[{"id":%q,"address":%q,"non_voter":false}]`, last.self.ID, last.self.Raft))
	last.start(Config{})

	h.leader().write("after")
	if diff := cmp.Diff([]string{"after", "before"}, last.profiles()); diff != "" {
		t.Error(diff)
	}
	eventually(t, "the other members' records are deleted", func() error {
		return last.store.View(func(v *fsm.View) error {
			members, err := v.Members()
			if err == nil && len(members) != 1 {
				err = fmt.Errorf("%d members on record", len(members))
			}
			return err
		})
	})
	if left, err := filepath.Glob(filepath.Join(last.dir, "peers.json"+"*")); err != nil || len(left) != 1 || !strings.Contains(left[0], ".applied-") {
		t.Errorf("the file is now %v, %v", left, err)
	}
	last.kill()
	last.start(Config{})
	h.leader().write("after a restart")
}

// peersOf returns a peers file that lists members.
func peersOf(members ...*member) string {
	var all []string
	for _, m := range members {
		all = append(all, fmt.Sprintf(`{"id":%q,"address":%q}`, m.self.ID, m.self.Raft))
	}
	return "[" + strings.Join(all, ",") + "]"
}

// offline calls do with the store of a stopped member.
func (m *member) offline(do func(*store.Store)) {
	m.t.Helper()
	s, err := store.Open(m.dir, store.Options{Log: m.log})
	must(m.t, err)
	do(s)
	must(m.t, s.Close())
}

// Of two survivors, one lacks acknowledged entries. The other must become the leader in every case, so that
// nothing is lost.
func TestRecover_LongestLogWins(t *testing.T) {
	t.Parallel()
	for name, before := range map[string]func(behind, ahead *member, s *store.Store){
		"no fault": func(*member, *member, *store.Store) {},
		"failed elections": func(_, _ *member, s *store.Store) {
			must(t, s.Log().SetUint64([]byte("CurrentTerm"), 1000))
		},
		"a kill before the file was renamed": func(behind, ahead *member, s *store.Store) {
			must(t, replaceConfiguration(s, behind.self, []byte(peersOf(behind, ahead))))
		},
		"two kills, and another file": func(behind, ahead *member, s *store.Store) {
			must(t, replaceConfiguration(s, behind.self, []byte(peersOf(behind, ahead))))
			must(t, replaceConfiguration(s, behind.self, []byte(peersOf(behind))))
		},
	} {
		t.Run(name, func(t *testing.T) {
			h := newCluster(t, 3)
			ahead, behind := h.members[1], h.members[2]
			h.members[0].write("everywhere")
			h.sameRecords()
			behind.kill()
			var acknowledged []string
			for i := range 5 {
				acknowledged = append(acknowledged, fmt.Sprintf("acknowledged-%d", i))
				ahead.write(acknowledged[i])
			}
			h.members[0].kill()
			ahead.kill()

			behind.offline(func(s *store.Store) { before(behind, ahead, s) })
			for _, m := range []*member{behind, ahead} {
				m.writePeersFile(peersOf(ahead, behind))
				m.start(Config{})
			}

			h.leader()
			behind.write("after")
			h.sameRecords()
			if diff := cmp.Diff(append(acknowledged, "after", "everywhere"), behind.profiles()); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// One member was briefly an isolated leader, and is a term ahead. After recovery the others elect two leaders
// before it returns. The second leader must not confuse its own entry with the one at the end of that
// member's log.
func TestRecover_NoTermCollision(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	isolated := h.members[2]
	h.members[0].write("everywhere")
	h.sameRecords()
	for _, m := range h.members {
		m.kill()
	}
	isolated.offline(func(s *store.Store) {
		at, err := lastEntry(s)
		must(t, err)
		must(t, s.Log().SetUint64([]byte("CurrentTerm"), at.Term+1))
		must(t, s.Log().StoreLogs([]*raft.Log{
			{Index: at.Index + 1, Term: at.Term + 1, Type: raft.LogNoop},
			{Index: at.Index + 2, Term: at.Term + 1, Type: raft.LogCommand, Data: createProfile("unheard").Encode()}}))
	})
	for _, m := range h.members {
		m.writePeersFile(peersOf(h.members...))
	}
	others := h.members[:2]
	for i := range 2 {
		for _, m := range others {
			m.start(Config{})
		}
		h.leader().write(fmt.Sprintf("after-%d", i))
		if i == 0 {
			others[0].kill()
			others[1].kill()
		}
	}
	isolated.start(Config{})

	h.sameRecords()
	if diff := cmp.Diff([]string{"after-0", "after-1", "everywhere"}, isolated.profiles()); diff != "" {
		t.Error(diff)
	}
}

// Recovery raises the term by a large step. A second recovery must raise it again, starting from the terms
// used since the first.
func TestRecover_SecondRecoveryRaisesTermAgain(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	var terms []uint64
	for i := range 2 {
		h.leader().write(fmt.Sprintf("before-%d", i))
		h.sameRecords()
		h.members[i].kill()
		left := h.members[i+1:]
		for _, m := range left {
			m.kill()
		}
		for _, m := range left {
			m.writePeersFile(peersOf(left...))
			m.start(Config{})
		}
		terms = append(terms, h.leader().node.raft.Term())
		h.members[2].write(fmt.Sprintf("after-%d", i))
	}
	if diff := cmp.Diff([]string{"after-0", "after-1", "before-0", "before-1"}, h.members[2].profiles()); diff != "" {
		t.Error(diff)
	}
	if terms[1] < terms[0]+termLeap {
		t.Errorf("terms %v", terms)
	}
}

// If the log is empty, recovery takes the last index and term from the records.
func TestRecover_CompactedLog(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	last := h.members[1]
	last.write("kept")
	must(t, last.node.Compact(h.ctx(), 0))
	h.members[0].kill()
	last.kill()
	var term uint64
	last.offline(func(s *store.Store) {
		at, err := lastEntry(s)
		must(t, err)
		if term = at.Term; at.Index < s.Applied() || term == 0 {
			t.Errorf("the last entry is %+v", at)
		}
	})
	last.writePeersFile(peersOf(last))
	last.start(Config{})

	h.leader().write("after")
	if now := last.node.raft.Term(); now <= term+termLeap {
		t.Errorf("term %d, want a leap above %d", now, term)
	}
}

func TestRecover_InvalidPeersFile(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	m := h.members[0]
	m.kill()
	me := fmt.Sprintf(`{"id":%q,"address":%q}`, m.self.ID, m.self.Raft)
	for name, c := range map[string]struct{ text, word string }{
		"not JSON":          {"hello", "expected a list"},
		"unknown field":     {`[{"id":"a","addres":"b:1"}]`, "addres"},
		"no id":             {`[{"address":"127.0.0.1:1"}]`, "member 1 has no id"},
		"no port":           {`[{"id":"a","address":"127.0.0.1"}]`, "HOST:PORT"},
		"duplicate member":  {"[" + me + "," + me + "]", "listed twice"},
		"no voter":          {fmt.Sprintf(`[{"id":%q,"address":%q,"non_voter":true}]`, m.self.ID, m.self.Raft), "lists no voter"},
		"omits this member": {`[{"id":"a","address":"127.0.0.1:1"}]`, "does not list this member"},
	} {
		m.writePeersFile(c.text)
		m.listen(m.self.Raft)
		err := m.tryOpen(Config{})
		must(t, m.listener.Close())
		if err == nil || !strings.Contains(err.Error(), c.word) || !strings.Contains(err.Error(), "peers.json") {
			t.Errorf("%s: %v", name, err)
		}
	}
	must(t, os.Remove(filepath.Join(m.dir, "peers.json")))
	m.listener = nil
	m.start(Config{})
	h.leader().write("as before")
}

func TestRecover_RecordsRoles(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	voter := h.members[0]
	h.joinLimited(1, voter, "o")
	observer := h.members[1]
	h.sameRecords()
	eventually(t, "the observer has the whole log of the killed voter", func() error { // or the voter would need a resync
		must(t, observer.node.ReadIndex(h.ctx()))
		killed := voter.node
		voter.kill()
		if has, last := observer.node.State().Last, killed.State().Last; has < last {
			voter.start(Config{})
			return fmt.Errorf("it has %d of %d entries", has, last)
		}
		return nil
	})
	observer.kill()
	for _, m := range h.members {
		m.writePeersFile(fmt.Sprintf(`[{"id":%q,"address":%q,"non_voter":true},{"id":%q,"address":%q}]`,
			voter.self.ID, voter.self.Raft, observer.self.ID, observer.self.Raft))
	}
	voter.start(Config{})
	voter.kill() // before any leader could record its role
	observer.start(Config{})
	voter.start(Config{})
	for _, m := range h.members {
		eventually(t, "the roles are swapped", func() error {
			return m.store.View(func(v *fsm.View) error {
				record, err := v.Member(m.self.ID)
				if err == nil && record.Observer != (m == voter) {
					err = fmt.Errorf("%s has its old role", record.Name)
				}
				return err
			})
		})
	}
}
