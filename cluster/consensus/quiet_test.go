package consensus

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestAppendEntries_DelayedOnlyWhenIdle(t *testing.T) {
	all := func(term, end uint64) *raft.AppendEntriesRequest {
		return &raft.AppendEntriesRequest{Term: term, PrevLogEntry: end, LeaderCommitIndex: end}
	}
	more, uncommitted, heartbeat := all(2, 7), all(2, 7), &raft.AppendEntriesRequest{Term: 2}
	more.Entries, uncommitted.LeaderCommitIndex = []*raft.Log{{Index: 8}}, 6
	for name, c := range map[string]struct {
		ask  *raft.AppendEntriesRequest
		last uint64
		do   func(*quiet) // called during the wait
		wait time.Duration
	}{
		"nothing is new":            {ask: all(2, 7), last: 7, wait: quietLimit},
		"the log is compacted":      {ask: all(2, 7), last: 0, wait: quietLimit},
		"more is committed":         {ask: all(2, 8), last: 8},
		"another term":              {ask: all(3, 7), last: 7},
		"entries":                   {ask: more, last: 8},
		"not everything committed":  {ask: uncommitted, last: 7},
		"a heartbeat":               {ask: heartbeat, last: 7},
		"the log has grown":         {ask: all(2, 7), last: 8},
		"an entry is appended":      {ask: all(2, 7), last: 7, do: (*quiet).release, wait: time.Millisecond},
		"a follower did not answer": {ask: all(2, 7), last: 7, do: func(q *quiet) { q.forget("n2") }, wait: time.Millisecond},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				q := newQuiet(t.Context(), func() (uint64, error) { return c.last, nil })
				q.confirm("n2", all(2, 7))
				if c.do != nil {
					time.AfterFunc(time.Millisecond, func() { c.do(q) })
				}
				began := time.Now()
				q.hold("n3", c.ask) // a follower that has confirmed nothing
				if took := time.Since(began); took != 0 {
					t.Errorf("another follower waits %s", took)
				}
				q.hold("n2", c.ask)
				if took := time.Since(began); took != c.wait {
					t.Errorf("waited %s, want %s", took, c.wait)
				}
			})
		})
	}
}
