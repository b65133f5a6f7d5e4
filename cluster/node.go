package cluster

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/internal/os/sleep"
)

// Unjoined is the message, with a remedy, for a member that is still waiting to be added.
const Unjoined = "it waits for the leader to add it and to send it the records. If there is no leader, start the members that are down; " + consensus.RecoverHint

// Node is one member of the cluster. It delegates the work to its parts.
type Node struct {
	Config
	port    *port.Port
	calls   *port.Calls
	raft    *consensus.Raft
	health  *Health
	commits *Committer
	members *Members
	cas     *Authority
	clock   *ClockWatch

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
	n := &Node{Config: c, port: port.New(c.Listener, c.Keys, c.Log)}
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
	n.connect(b)
	n.running.Go(func() { n.port.Run(n.raft.AdmitRaft) })
	n.running.Go(n.calls.Serve)
	n.running.Go(func() { n.health.Run(n.lifetime) })
	n.running.Go(func() { n.members.Run(n.lifetime) })
	n.running.Go(func() { n.members.RecordRecoveredRole(n.lifetime, n.Dir) })
	n.running.Go(func() { n.cas.Run(n.lifetime) })
	if err := n.raft.ElectAlone(); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	return n, nil
}

// connect wires up the parts, lowest layer first.
func (n *Node) connect(b startup) {
	c, self := n.Config, n.Self
	n.calls = port.NewCalls(n.port, self, n.raft, c.Traces, c.Log)
	n.health = New(HealthConfig{Raft: n.raft, Calls: n.calls, Store: c.Store, Self: self, Dir: c.Dir, Log: c.Log, WasRemoved: b.removed})
	router := &Router{Self: self.ID, Raft: n.raft, Health: n.health, Hint: c.LeaderHint, Life: n.lifetime, Hold: c.hold}
	n.commits = NewCommitter(CommitConfig{Raft: n.raft, Calls: n.calls, Health: n.health, Router: router, Store: c.Store, Self: self.ID, Now: c.Keys.Clock.Now, Log: c.Log})
	n.cas = NewAuthority(AuthorityConfig{Issuer: c.issuer(), Raft: n.raft, Calls: n.calls, Router: router, Commits: n.commits, Log: c.Log})
	n.members = NewMembers(MembershipConfig{Raft: n.raft, Calls: n.calls, Health: n.health, Router: router, Commits: n.commits,
		Store: c.Store, Self: self, MayJoin: c.MayJoin, Entrust: n.cas.Entrust, Log: c.Log})
	n.clock = &ClockWatch{ClockConfig: ClockConfig{Keys: c.Keys, Raft: n.raft, Store: c.Store, Self: self.ID, Log: c.Log}}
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
	wg.Go(func() { n.members.TellAddress(ctx) })
	defer wg.Wait()
	for {
		n.clock.Check(ctx)
		next := clockEvery
		if len(n.Issues()) > 0 {
			next = clockSoon
		}
		if err := n.cas.Renew(ctx); err != nil {
			n.Log.Error("could not renew the certificates of this member", "error", err)
		}
		if !sleep.For(ctx, next) {
			return ctx.Err()
		}
	}
}

const (
	clockEvery = 10 * time.Minute
	clockSoon  = time.Minute // the interval while the clock is wrong, so that a correction is noticed quickly
)
