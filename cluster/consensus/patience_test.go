package consensus

import (
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/model"
)

// withObservers returns a feed for the voter n1 and observers named from 0.
func withObservers(count int) *feed {
	servers := []raft.Server{{ID: "n1"}}
	for i := range count {
		servers = append(servers, raft.Server{ID: raft.ServerID(strconv.Itoa(i)), Suffrage: raft.Nonvoter})
	}
	return newFeed(func() []raft.Server { return servers })
}

func TestGrace_GrowsWithObservers(t *testing.T) {
	for observers, want := range map[int]time.Duration{1: 0, unpacedObservers: 0, 97: 890 * time.Millisecond, 1000: longestGrace} {
		r := &Raft{self: model.Member{ID: "n1"}, feed: withObservers(observers)}
		if got := r.Grace(); got != want {
			t.Errorf("%d observers: a voter has %s, want %s", observers, got, want)
		}
		if r.self.ID = "0"; r.Grace() != 6*want {
			t.Errorf("%d observers: an observer has %s, want %s", observers, r.Grace(), 6*want)
		}
	}
}

func TestFollowers_RestBetweenHeartbeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f followers
		expect := func(when string, term uint64, want time.Duration) {
			t.Helper()
			began := time.Now()
			if f.rest("o", term, time.Second, nil); time.Since(began) != want {
				t.Errorf("%s: rested for %s, want %s", when, time.Since(began), want)
			}
		}
		expect("the first heartbeat", 1, 0)
		f.note("o", &raft.AppendEntriesRequest{Term: 1}, &raft.AppendEntriesResponse{}, nil)
		expect("the second", 1, time.Second)
		expect("a new term", 2, 0)
		time.AfterFunc(time.Millisecond, func() { f.suspect("o") })
		expect("an append fails meanwhile", 1, time.Millisecond)
		expect("no answer since", 1, 0)
	})
}
