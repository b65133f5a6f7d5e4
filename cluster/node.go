package cluster

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/store/authz"
)

// Unjoined is the message, with a remedy, for a member that is still waiting to be added.
const Unjoined = "it waits for the leader to add it and to send it the records. If there is no leader, start the members that are down; " + consensus.RecoverHint

// Node is one member of the cluster.
type Node struct {
	Config
	port   *port.Port
	calls  *port.Calls
	raft   *consensus.Raft
	router *router

	// Writes and reads; see commit.go.
	rules       authz.Table
	refused     port.Tally
	reads       *rounds[logPosition] // batches this member's reads
	leaderReads *rounds[logPosition] // on the leader, batches the reads of all members

	// The view of the members; see health.go.
	began      time.Time // when this process started or last re-executed
	notices    notices   // failures reported by other members
	silence    silence
	terms      terms
	pings      singleflight.Group // the pings of search, by member
	leaderless atomic.Pointer[leaderless]
	removed    atomic.Bool // this member was notified of its removal
	stranger   atomic.Bool // a leader has refused this member as a non-member

	changing   chan struct{}          // semaphore, held while the leader adds or removes a member
	clockIssue atomic.Pointer[string] // the problem with the local clock; nil or "" if none

	lifetime context.Context // cancelled by Close
	cancel   context.CancelFunc
	once     sync.Once
	running  sync.WaitGroup
}

// Open starts a member on an open store. It founds a cluster (Init), joins one (Join), or resumes
// its membership. A restarted member does not wait for a leader. Close the Node before the store.
func Open(ctx context.Context, c Config) (*Node, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	b, err := c.prepare(ctx)
	if err != nil {
		return nil, err
	}
	n, err := start(c, b)
	if err != nil {
		return nil, err
	}
	if err := n.finishStartup(ctx, b); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// start starts Raft and then accepts connections. Until then, the kernel queues them.
func start(c Config, b startup) (*Node, error) {
	c.Keys.Known = c.keyLookup(b.peers)
	n := &Node{Config: c, port: port.New(c.Listener, c.Keys, c.Log), rules: authz.NewTable(), changing: make(chan struct{}, 1)}
	n.reads, n.leaderReads = roundsOf(n.catchUp), roundsOf(n.readHere)
	n.removed.Store(b.removed)
	n.lifetime, n.cancel = context.WithCancel(context.Background())
	raft := consensus.Config{Store: c.Store, Self: c.Self, Port: n.port, Dir: c.Dir, Barred: b.joining, Log: c.Log}
	if c.wrapLog != nil {
		raft.Disk = c.wrapLog(c.Store.Log())
	}
	var err error
	if n.raft, err = consensus.Open(n.lifetime, raft); err != nil {
		n.cancel()
		n.port.Close()
		return nil, err
	}
	n.began = time.Now()
	n.calls = port.NewCalls(n.port, c.Self, n.raft, c.Traces, c.Log)
	n.router = &router{self: c.Self.ID, view: n, firstHint: c.LeaderHint, life: n.lifetime, hold: c.hold}
	n.answerCalls()
	n.running.Go(func() { n.port.Run(n.raft.AdmitRaft) })
	n.running.Go(n.calls.Serve)
	n.running.Go(func() { n.watchHealth(n.lifetime) })
	n.running.Go(func() { n.forgetRemoved(n.lifetime) })
	n.running.Go(func() { n.recordRecoveredRole(n.lifetime) })
	n.running.Go(func() { n.maintainCAs(n.lifetime) })
	if err := n.raft.ElectAlone(); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// Park stops accepting members' connections but leaves the listener open, so that the kernel queues
// them across an exec. A following Close also leaves it open.
func (n *Node) Park() error { return n.port.Park() }

// Close stops Raft and closes every connection. It is idempotent.
func (n *Node) Close() error {
	n.once.Do(func() {
		n.cancel()
		n.raft.Stop()
		n.port.Close()
		n.calls.Close()
		n.raft.Wait()
		n.running.Wait()
	})
	return nil
}

// Run renews this member's certificates and keeps its recorded address current, until ctx is done.
func (n *Node) Run(ctx context.Context) error {
	var wg sync.WaitGroup
	wg.Go(func() { n.tellAddress(ctx) })
	defer wg.Wait()
	for {
		n.RenewCertificates(ctx)
		next := clockEvery
		if len(n.Issues()) > 0 {
			next = clockSoon
		}
		if !sleep.For(ctx, next) {
			return ctx.Err()
		}
	}
}

// RenewCertificates compares the clock with those of the other members, and renews the certificates that are due.
// It proposes nothing, and only logs a failure.
func (n *Node) RenewCertificates(ctx context.Context) {
	n.checkClock(ctx)
	if err := n.renewCertificates(ctx); err != nil {
		n.Log.Error("could not renew the certificates of this member", "error", err)
	}
}

const (
	clockEvery = 10 * time.Minute
	clockSoon  = time.Minute // the interval while the clock is wrong, so that a correction is noticed quickly
)
