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

// pathPing is the liveness call between members.
const pathPing = "/ping"

const (
	// pingLimit is the ping timeout for callers that can retry or ask another member.
	pingLimit = time.Second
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

// pong returns this member's current ping response.
func (n *Node) pong() Pong {
	p := Pong{ID: n.Self.ID, Applied: n.Store.Applied(), Leading: n.raft.Leading(), Term: n.raft.Term(), Level: fsm.Level,
		Unable: n.outOfService(), Since: n.began.UTC().Format(time.RFC3339)}
	p.Leader, _ = n.raft.Leader()
	p.Key, _ = fsm.Find(n.Store, fsm.Key, p.Leader) // ignore errors: the key is optional
	return p
}

// trustLeader accepts the leader named in another member's Pong. That leader may have joined after the last
// entry in the local log.
func (n *Node) trustLeader(p Pong) {
	if p.Leader == "" || p.Leader == n.Self.ID || p.Key == "" {
		return
	}
	n.calls.Vouch(p.Leader, p.Key)
	n.raft.Vouch(p.Leader)
}

// outOfService returns why this member cannot work, with a remedy, or "".
func (n *Node) outOfService() string {
	var stopped *store.StoppedError
	if errors.As(n.Store.Fault(), &stopped) {
		return fmt.Sprintf("%v; %s", stopped, stopped.Remedy())
	}
	if n.raft.Disk.Voteless() {
		return "has lost its Raft log, and waits for the leader to send it everything again"
	}
	return n.Unable()[n.Self.ID]
}

// Contact reports whether this member knows a leader and, if not, whether another member claimed to be the
// leader in the last search. Callers use it to decide whether this member has rejoined.
func (n *Node) Contact(context.Context) (led, elsewhere bool) {
	if _, led := n.raft.Leader(); led {
		return true, false
	}
	now := n.leaderless.Load()
	return false, now != nil && now.elsewhere
}

// Ping returns an error unless a member answers.
func (n *Node) Ping(ctx context.Context, member string) error {
	_, err := n.pingOne(ctx, member)
	return err
}

// pingOne pings a member and returns its response.
func (n *Node) pingOne(ctx context.Context, member string) (p Pong, err error) {
	err = n.calls.Call(ctx, member, pathPing, struct{}{}, &p)
	return p, err
}

// pingAll pings all members in parallel, and omits those that do not answer in time.
func (n *Node) pingAll(ctx context.Context, within time.Duration) map[string]Pong {
	return n.pingEach(ctx, n.raft.Servers(), within, n.pingOne)
}

func (n *Node) pingEach(ctx context.Context, servers []consensus.Server, within time.Duration, ask func(context.Context, string) (Pong, error)) map[string]Pong {
	var mu sync.Mutex
	var wg sync.WaitGroup
	pongs := map[string]Pong{}
	for _, s := range servers {
		wg.Go(func() {
			began := time.Now()
			ctx, cancel := context.WithTimeout(ctx, n.silence.limit(s.ID, within))
			defer cancel()
			p, err := ask(ctx, s.ID)
			n.silence.note(s.ID, err == nil, time.Since(began))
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

// Levels returns, by ID, the highest protocol level that each answering member reads.
func (n *Node) Levels(ctx context.Context) map[string]int {
	levels := map[string]int{}
	for id, p := range n.pingAll(ctx, busyLimit) {
		levels[id] = p.Level
	}
	return levels
}

// alive returns the IDs of the members that answer, allowing time for busy ones.
func (n *Node) alive(ctx context.Context) (ids []string) {
	return slices.Collect(maps.Keys(n.pingAll(ctx, busyLimit)))
}
