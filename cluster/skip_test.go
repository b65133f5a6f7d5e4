package cluster

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// restart restarts a member as the daemon does, applying any pending skip request.
func (m *member) restart() {
	m.t.Helper()
	if m.node != nil {
		m.stop()
	}
	must(m.t, SkipEntry(m.dir, m.log))
	m.start(Config{})
}

// awaitStopped waits until a member's store has stopped, and returns the entry that stopped it.
func (m *member) awaitStopped() (at datadir.LogEntry) {
	m.t.Helper()
	eventually(m.t, m.self.Name+" stops", func() error {
		var stop *store.StoppedError
		if !errors.As(m.store.Fault(), &stop) {
			return errors.New("still running")
		}
		if command := fmt.Sprintf("theseusd repair --skip %d --digest %s", stop.Index, stop.Digest); !strings.Contains(stop.Remedy(), command) {
			m.t.Fatalf("%s, which does not say `%s`", stop.Remedy(), command)
		}
		at = datadir.LogEntry{Index: stop.Index, Digest: stop.Digest}
		return nil
	})
	return at
}

// awaitCaughtUp waits until a member has all commits. If the member has stopped, it skips the entry and
// restarts, as the daemon does.
func (m *member) awaitCaughtUp(h *harness) {
	m.t.Helper()
	eventually(m.t, m.self.Name+" has caught up", func() error {
		if fault := m.store.Fault(); fault != nil {
			if skips, err := m.node.SkipWithOthers(h.ctx()); err != nil || !skips {
				return errors.Join(fault, err)
			}
			m.restart()
		}
		return m.node.ReadIndex(h.ctx())
	})
}

// wantSkipped checks that an entry is recorded as skipped.
func (m *member) wantSkipped(e datadir.LogEntry) {
	m.t.Helper()
	must(m.t, m.store.View(func(v *fsm.View) error {
		acts, err := v.Acts(e.Index+1, 1)
		if err == nil && !fsm.IsSkipped(acts, e.Index, e.Digest) {
			err = fmt.Errorf("%s has not skipped entry %d", m.self.Name, e.Index)
		}
		return err
	}))
}

// A leader with an older build appended an entry that no member can apply. That leader and the next one stop,
// and one member is down. An operator tells two of the five to skip the entry, and the rest follow.
func TestSkipEntry_SpreadsToAllMembers(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 5)
	down := h.members[4]
	h.members[0].write("before")
	h.sameRecords()
	down.kill()
	first := h.leader()
	if _, err := first.node.raft.Apply(h.ctx(), fsm.New("of.tomorrow", nil).Encode()); err == nil {
		t.Fatal("the unknown entry was applied")
	}
	at := first.awaitStopped()
	var second *member
	eventually(t, "the next leader stops too", func() error {
		for _, m := range h.members[:4] {
			if m != first && m.store.Fault() != nil {
				second = m
				return nil
			}
		}
		return errors.New("the others are still running")
	})
	if found := second.awaitStopped(); found != at {
		t.Fatalf("the first leader stopped at %v, the second at %v", at, found)
	}
	if skips, err := first.node.SkipWithOthers(h.ctx()); err != nil || skips {
		t.Errorf("the member skipped the entry without a majority: %v", err)
	}
	rest := lists.Without(h.members[:4], func(m *member) bool { return m == first || m == second })
	eventually(t, "the others are notified", func() error { return rest[0].reportsUnable(first, fmt.Sprintf("stopped at log entry %d", at.Index)) })
	for _, m := range []*member{second, rest[0]} {
		must(t, datadir.AskToSkip(m.dir, at))
		m.restart()
	}
	down.restart()
	h.leader().write("after")
	for _, m := range []*member{second, rest[0], down, rest[1], first} {
		m.awaitCaughtUp(h)
		m.wantSkipped(at)
	}
	must(t, h.leader().node.Compact(h.ctx(), 0))
	h.join("n6")
	for _, m := range h.members {
		m.wantSkipped(at)
		m.write("through " + m.self.Name)
	}
}

// A later version may be able to apply an entry that the other members have skipped. That version must skip
// the entry too.
func TestSkipEntry_EntryCanBeApplied(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.members[0].write("before")
	h.sameRecords()
	for _, m := range h.members {
		m.stop()
	}
	var at datadir.LogEntry
	skipped, kept := createProfile("skipped").Encode(), createProfile("kept").Encode()
	for _, m := range h.members {
		m.offline(func(s *store.Store) {
			last, err := s.Log().LastIndex()
			must(t, err)
			var end raft.Log
			must(t, s.Log().GetLog(last, &end))
			at = datadir.LogEntry{Index: last + 1, Digest: fsm.EntryDigest(skipped)}
			must(t, s.Log().StoreLogs([]*raft.Log{
				{Index: last + 1, Term: end.Term, Data: skipped}, {Index: last + 2, Term: end.Term, Data: kept}}))
		})
	}
	for _, m := range h.members[:2] {
		must(t, datadir.AskToSkip(m.dir, at))
	}
	for _, m := range h.members {
		m.restart()
	}
	h.leader().write("after")
	h.sameRecords()
	for _, m := range h.members {
		m.wantSkipped(at)
		if found := m.profiles(); !slices.Equal(found, []string{"after", "before", "kept"}) {
			t.Errorf("%s has %q", m.self.Name, found)
		}
	}
}

func TestSkipEntry_RequiresMatchingDigest(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	m := h.members[0]
	applied := m.write("before")
	m.stop()
	m.offline(func(s *store.Store) {
		last, err := s.Log().LastIndex()
		must(t, err)
		must(t, s.Log().StoreLogs([]*raft.Log{{Index: last + 1, Term: 9, Data: createProfile("good").Encode()}}))
		applied.Index = last
	})
	other := fsm.EntryDigest([]byte("another"))
	for index, word := range map[uint64]string{applied.Index: "has applied it", applied.Index + 1: "the digest of that entry is"} {
		must(t, datadir.AskToSkip(m.dir, datadir.LogEntry{Index: index, Digest: other}))
		if err := SkipEntry(m.dir, m.log); err == nil || !strings.Contains(err.Error(), word) {
			t.Errorf("entry %d: %v", index, err)
		}
	}
	must(t, datadir.EndSkipping(m.dir))
	m.restart()
	h.leader()
	if found := m.profiles(); !slices.Contains(found, "good") {
		t.Errorf("got the profiles %q", found)
	}
	for _, e := range []datadir.LogEntry{{Digest: other}, {Index: 1}, {Index: 1, Digest: "12"}} {
		if datadir.AskToSkip(m.dir, e) == nil {
			t.Errorf("AskToSkip accepted the invalid entry %v", e)
		}
	}
}
