package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"testing"
	"time"
)

// negativeWait is how long a test watches for something that must not happen. A slow machine cannot cause a
// false failure.
const negativeWait = 2 * time.Second

// A new leader does not know the earlier commits until its own first entry is committed. The test blocks that
// entry (rule S1).
func TestLeader_ReadyOnlyAfterFirstCommit(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	m := h.members[0]
	m.write("before")
	m.kill()
	m.appends.Lock()
	m.start(Config{})
	eventually(t, "the member is elected", func() error {
		if !m.node.raft.Elected() {
			return errors.New("not yet")
		}
		return nil
	})
	tick := time.Tick(time.Millisecond)
	for end := time.Now().Add(negativeWait); time.Now().Before(end); <-tick {
		if m.node.Leading() {
			t.Error("Leading() = true before the barrier")
			break
		}
	}
	m.appends.Unlock()
	h.leader()
}

// A deposed leader must not serve reads. It detects the later term on the other voters.
func TestReadIndex_DeposedLeader(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.sameRecords()
	leader := h.leader()
	if _, err := leader.readIndex(); err != nil {
		t.Errorf("read on the leader: %v", err)
	}
	later := func(by uint64) {
		for _, m := range h.members {
			if m != leader {
				m.node.Handle(pathPing, func(context.Context, json.RawMessage) (any, error) {
					p := m.node.pong()
					p.Term += by
					return p, nil
				})
			}
		}
	}
	later(1)
	if index, err := leader.readIndex(); err == nil {
		t.Errorf("a deposed leader returned the read index %d", index)
	}
	later(0)
}

// readIndex sends a member the leader's read-index call.
func (m *member) readIndex() (index uint64, err error) {
	var at struct{ Index uint64 }
	err = m.node.Call(context.Background(), m.self.ID, "/read-index", struct{}{}, &at)
	return at.Index, err
}

func TestReadIndex_LaggingFollower(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.sameRecords()
	leader := h.leader()
	behind := h.members[0]
	if behind == leader {
		behind = h.members[1]
	}
	behind.appends.Lock()
	leader.write("new")
	ctx, cancel := context.WithTimeout(t.Context(), negativeWait)
	defer cancel()
	if err := behind.node.ReadIndex(ctx); err == nil {
		t.Errorf("read the stale profiles %q", behind.profiles())
	}
	behind.appends.Unlock()
	eventually(t, "the read succeeds", func() error { return behind.node.ReadIndex(h.ctx()) })
	if got := behind.profiles(); len(got) != 1 {
		t.Errorf("read the stale profiles %q", got)
	}
}
