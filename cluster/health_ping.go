package cluster

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// PathPing is the liveness call between members.
const PathPing = "/ping"

const (
	// PingLimit is the ping timeout for callers that can retry or ask another member.
	PingLimit = time.Second
	// busyLimit is the ping timeout after which a member counts as down. It is long enough for a busy member.
	// Only a ping to an unresponsive member waits this long.
	busyLimit = 5 * time.Second
)

// Pong is the response to a ping.
type Pong struct {
	ID      string `json:"id"`
	Applied uint64 `json:"applied"`
	Leading bool   `json:"leading"`
	Term    uint64 `json:"term"`
	Level   int    `json:"level,omitempty"`  // the highest protocol level that the member can read
	Unable  string `json:"unable,omitempty"` // why the member is out of service
	Leader  string `json:"leader,omitempty"` // the leader's ID, if known
	Key     string `json:"key,omitempty"`    // the leader's public key
	Since   string `json:"since,omitempty"`  // when its process started or last re-executed, RFC 3339
}

// Pong returns this member's current ping response.
func (h *Health) Pong() Pong {
	p := Pong{ID: h.Self.ID, Applied: h.Store.Applied(), Leading: h.Raft.Leading(), Term: h.Raft.Term(), Level: fsm.Level,
		Unable: h.outOfService(), Since: h.began.UTC().Format(time.RFC3339)}
	p.Leader, _ = h.Raft.Leader()
	p.Key, _ = fsm.Find(h.Store, fsm.Key, p.Leader) // ignore errors: the key is optional
	return p
}

// trustLeader accepts the leader named in another member's Pong. That leader may have joined after the last
// entry in the local log.
func (h *Health) trustLeader(p Pong) {
	if p.Leader == "" || p.Leader == h.Self.ID || p.Key == "" {
		return
	}
	h.Calls.Vouch(p.Leader, p.Key)
	h.Raft.Vouch(p.Leader)
}

// outOfService returns why this member cannot work, with a remedy, or "".
func (h *Health) outOfService() string {
	var stopped *store.StoppedError
	if errors.As(h.Store.Fault(), &stopped) {
		return fmt.Sprintf("%v; %s", stopped, stopped.Remedy())
	}
	if h.Raft.Disk.Voteless() {
		return "has lost its Raft log, and waits for the leader to send it everything again"
	}
	return h.Unable()[h.Self.ID]
}

// Contact reports whether this member knows a leader and, if not, whether another member claimed to be the
// leader in the last search. Callers use it to decide whether this member has rejoined.
func (h *Health) Contact(context.Context) (led, elsewhere bool) {
	if _, led := h.Raft.Leader(); led {
		return true, false
	}
	now := h.leaderless.Load()
	return false, now != nil && now.elsewhere
}

// Ping returns an error unless a member answers.
func (h *Health) Ping(ctx context.Context, member string) error {
	_, err := h.Ask(ctx, member)
	return err
}

// Ask pings a member and returns its response.
func (h *Health) Ask(ctx context.Context, member string) (p Pong, err error) {
	err = h.Calls.Call(ctx, member, PathPing, struct{}{}, &p)
	return p, err
}

// pingAll pings all members in parallel, and omits those that do not answer in time.
func (h *Health) pingAll(ctx context.Context, within time.Duration) map[string]Pong {
	return h.pingEach(ctx, h.Raft.Servers(), within, h.Ask)
}

func (h *Health) pingEach(ctx context.Context, servers []consensus.Server, within time.Duration, ask func(context.Context, string) (Pong, error)) map[string]Pong {
	var mu sync.Mutex
	var wg sync.WaitGroup
	pongs := map[string]Pong{}
	for _, s := range servers {
		wg.Go(func() {
			began := time.Now()
			ctx, cancel := context.WithTimeout(ctx, h.silence.limit(s.ID, within))
			defer cancel()
			p, err := ask(ctx, s.ID)
			h.silence.note(s.ID, err == nil, time.Since(began))
			if err == nil {
				mu.Lock()
				defer mu.Unlock()
				pongs[s.ID] = p
			}
		})
	}
	wg.Wait()
	return pongs
}

// Alive returns the IDs of the members that answer, allowing time for busy ones.
func (h *Health) Alive(ctx context.Context) (ids []string) {
	return slices.Collect(maps.Keys(h.pingAll(ctx, busyLimit)))
}
