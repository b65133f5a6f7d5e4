package upgrader

import (
	"bytes"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// corrupt changes a member's records directly, bypassing the log.
func (c *fleet) corrupt(id string) {
	c.t.Helper()
	u := c.members[id].up
	c.do(u.Store.Close())
	found, err := filepath.Glob(filepath.Join(u.DataDir, "state", "*", "records.db"))
	if err != nil || len(found) != 1 {
		c.t.Fatalf("found %q, %v", found, err)
	}
	db, err := bolt.Open(found[0], 0o600, nil)
	c.do(err)
	c.do(db.Update(func(tx *bolt.Tx) error {
		profiles := tx.Bucket([]byte("profiles"))
		return profiles.Put([]byte("of "+id), bytes.Replace(profiles.Get([]byte("p")), []byte(`"p"`), []byte(`"of `+id+`"`), 1))
	}))
	c.do(db.Close())
	u.Store, err = store.Open(u.DataDir, store.Options{})
	c.do(err)
	u.Records = u.Store
}

// comparing returns a function that makes the leader run one comparison.
func (c *fleet) comparing() (compare func()) {
	leader, now := c.members[c.ids()[0]].up.comparer, time.Now()
	return func() {
		c.t.Helper()
		now = now.Add(2 * time.Hour)
		before := c.index
		c.do(leader.Attend(c.t.Context(), now)) // notices the new entries
		c.do(leader.Attend(c.t.Context(), now.Add(30*time.Second)))
		if c.index != before {
			c.t.Errorf("the log went from %d to %d", before, c.index)
		}
	}
}

// wantOut asserts which members are out of service.
func (c *fleet) wantOut(want ...string) {
	c.t.Helper()
	var out []string
	for _, id := range c.ids() {
		if err := c.members[id].up.Store.Fault(); err != nil {
			out = append(out, id)
			if !strings.Contains(err.Error(), "its records differ from those of a majority of the members") {
				c.t.Errorf("%s: %v", id, err)
			}
		}
	}
	if !slices.Equal(out, want) {
		c.t.Errorf("out of service: %q, want %q", out, want)
	}
}

// wantIssue asserts that every member reports one issue containing words, or none without words.
func (c *fleet) wantIssue(words ...string) {
	c.t.Helper()
	for _, id := range c.ids() {
		issues, err := c.members[id].up.Status.Issues()
		c.do(err)
		if len(issues) != min(1, len(words)) {
			c.t.Errorf("%s has the issues %q", id, issues)
		}
		for _, word := range words {
			if len(issues) > 0 && !strings.Contains(issues[0], word) {
				c.t.Errorf("%s: no %q in %q", id, word, issues[0])
			}
		}
	}
}

func TestCompare_MinorityResyncs(t *testing.T) {
	for _, altered := range []string{"n1", "n3"} { // the leader, and a follower
		c := verifiable(t, "n1", "n2", "n3")
		compare := c.comparing()
		compare()
		c.wantOut()
		c.wantIssue()
		c.corrupt(altered)
		compare()
		c.wantOut(altered)
		c.wantIssue("name-of-"+altered+": its records differ", "copies the majority's records automatically")
		if !c.members[altered].up.Store.Replaced() {
			t.Error("the member does not resync")
		}
	}
}

func TestCompare_NoMajority(t *testing.T) {
	for _, ids := range [][]string{{"n1", "n2"}, {"n1", "n2", "n3", "n4"}} {
		c := verifiable(t, ids...)
		c.corrupt("n1")
		if len(ids) > 2 {
			c.corrupt("n2")
		}
		c.comparing()()
		c.wantOut()
		c.wantIssue("no majority agrees", "name-of-n1", "against", "name-of-"+ids[len(ids)-1], "ha transfer NAME`); only then", "resync")
	}
}

// Automatic resyncs are limited. After that, the member waits for an operator.
func TestCompare_ResyncLimit(t *testing.T) {
	c := verifiable(t, "n1", "n2", "n3")
	compare := c.comparing()
	for range rollout.Attempts + 1 {
		c.corrupt("n2") // reopens the store, like a restart
		compare()
		c.wantOut("n2")
	}
	c.wantIssue("name-of-n2", "test its memory and its disk")
	compare() // it no longer answers
	c.wantIssue("name-of-n2", "test its memory and its disk")
	s := c.members["n2"].up.Store
	if s.Replaced() || !s.AwaitsPerson() {
		t.Errorf("%v", s.Fault())
	}
}

func (c *fleet) snapshot(s *store.Store) {
	c.t.Helper()
	sink, err := s.Snapshots().Create(1, c.index, 1, raft.Configuration{}, 0, nil)
	c.do(err)
	taken, err := s.Snapshot()
	c.do(err)
	c.do(errors.Join(taken.Persist(sink), sink.Close()))
}

// After a snapshot, some members' applied index is that of a no-op entry. The comparer must write a mark to
// get a common index.
func TestCompare_NoCommonIndex(t *testing.T) {
	c := verifiable(t, "n1", "n2", "n3")
	c.index++
	for _, id := range c.ids() {
		s := c.members[id].up.Store
		c.do(s.Log().StoreLog(&raft.Log{Index: c.index, Term: 1, Type: raft.LogNoop}))
		if id != "n1" {
			c.snapshot(s)
		}
	}
	c.corrupt("n3")
	leader := c.members["n1"].up.comparer
	now := time.Now()
	for range 4 {
		now = now.Add(2 * time.Hour)
		c.do(leader.Attend(t.Context(), now))
	}
	c.wantOut("n3")
}
