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

// longestGrace is the most that Grace gives a voter.
const longestGrace = 4500 * time.Millisecond

func TestGrace_GrowsWithObservers(t *testing.T) {
	for observers, want := range map[int]time.Duration{1: 0, unpacedObservers: 0, 97: 2670 * time.Millisecond, 1000: longestGrace} {
		r := &Raft{self: model.Member{ID: "n1"}, feed: withObservers(observers)}
		if got := r.Grace(); got != want {
			t.Errorf("%d observers: a voter has %s, want %s", observers, got, want)
		}
		if r.self.ID = "0"; r.Grace() != 2*want {
			t.Errorf("%d observers: an observer has %s, want %s", observers, r.Grace(), 2*want)
		}
	}
}

// An observer of an older release would take the pause for a lost leader.
func TestHeartbeatPause_OnlyForObservers(t *testing.T) {
	r := &Raft{feed: withObservers(97)}
	if observer, voter := r.pauseBeforeHeartbeat("0"), r.pauseBeforeHeartbeat("n1"); observer != 1780*time.Millisecond || voter != 0 {
		t.Errorf("%s for an observer and %s for a voter", observer, voter)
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

func TestFollowers_HeardWithin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for name, loseContact := range map[string]func(*followers){
			"silence":          func(*followers) { time.Sleep(time.Second) },
			"a failed request": func(f *followers) { f.suspect("o") },
			"failed appends": func(f *followers) {
				f.note("o", &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: 1}, nil, raft.ErrTransportShutdown)
			},
		} {
			var f followers
			f.note("o", &raft.AppendEntriesRequest{Term: 1}, &raft.AppendEntriesResponse{}, nil)
			if !f.heardWithin("o", 1, time.Second) || f.heardWithin("o", 2, time.Second) {
				t.Fatal("a heartbeat must count in its own term, and in no other")
			}
			loseContact(&f)
			if f.heardWithin("o", 1, time.Second) {
				t.Errorf("still in contact after %s", name)
			}
		}
	})
}
