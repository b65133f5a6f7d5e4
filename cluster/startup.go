package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// errLost is returned for a member's data directory that has lost its log and records.
var errLost = errors.New("open the cluster member: this data directory belongs to a member of a cluster, and its log and its records are missing: " +
	"to copy them from the other members, start it with --join and a join token; to create a new cluster, give it an empty data directory")

// startup describes a member's state when it starts.
type startup struct {
	first   bool           // the member creates a new cluster
	joining bool           // the member has yet to be added
	peers   []pki.JoinPeer // the members to send the join request to
	removed bool           // an earlier process learned that the member was removed
}

// prepare sets up the state that Raft needs before it starts.
func (c Config) prepare(ctx context.Context) (b startup, err error) {
	fresh, err := consensus.Fresh(c.Store)
	if err != nil {
		return b, err
	}
	pending, err := datadir.PendingJoin(c.Dir)
	switch {
	case err != nil:
		return b, err
	case pending != nil:
		return startup{joining: true, peers: pending}, nil
	case fresh && c.Join != nil:
		peers, err := c.enrol(ctx)
		return startup{joining: true, peers: peers}, err
	case fresh && c.Keys.Used():
		return b, errLost
	case fresh && c.Init != nil:
		return startup{first: true}, c.bootstrap(*c.Init)
	case fresh:
		return b, errors.New("open the cluster member: the data directory is empty, and neither creating nor joining a cluster was requested")
	}
	if err := recoverQuorum(c.Dir, c.Store, c.Self, c.Log); err != nil {
		return b, err
	}
	if b.removed, err = datadir.WasRemoved(c.Dir); err != nil {
		return b, err
	}
	return b, c.completeCertificates()
}

// bootstrap creates a cluster of this member alone, and its API CA.
func (c Config) bootstrap(init fsm.ClusterInit) error {
	commands, err := c.foundingCommands(init.Cluster.ID)
	if err != nil {
		return err
	}
	return consensus.Bootstrap(c.Store, c.Self, append([]fsm.Command{fsm.New(fsm.OpClusterInit, init)}, commands...))
}

// enrol obtains this member's certificate, and stores the peers to ask next.
func (c Config) enrol(ctx context.Context) ([]pki.JoinPeer, error) {
	csr, err := c.Keys.Request(c.Self.ID)
	if err != nil {
		return nil, err
	}
	answer, err := pki.Enrol(ctx, *c.Join, pki.NewJoinRequest(c.Self, c.Join.Token, csr), c.Log)
	if err != nil {
		return nil, err
	}
	if err := fsm.Recent("the cluster", answer.Level); err != nil { // before this member is added
		return nil, fmt.Errorf("join %s: %w", c.Join.URL, err)
	}
	if answer.Certificate == "" {
		err = c.Keys.Trust(c.Self.ID, []byte(answer.CA))
	} else {
		err = c.Keys.Adopt([]byte(answer.CA), []byte(answer.Certificate))
	}
	if err != nil {
		return nil, err
	}
	return answer.Peers, datadir.BeginJoining(c.Dir, answer.Peers)
}

// finishStartup completes the startup once Raft runs.
func (n *Node) finishStartup(ctx context.Context, b startup) error {
	switch {
	case b.first:
		return n.awaitRecord(ctx)
	case b.joining:
		return n.joinCluster(ctx, b.peers)
	}
	return nil
}

// joinCluster asks the members to add this one. It returns once the member has the cluster record and, unless
// it is an observer, a vote. If the join is refused and earlier data was set aside, the join is abandoned.
func (n *Node) joinCluster(ctx context.Context, peers []pki.JoinPeer) error {
	ctx, cancel := context.WithTimeout(ctx, joinLimit)
	defer cancel()
	err := n.askToBeAdded(ctx, peers)
	if err == nil && !n.Self.Observer {
		var observer bool
		if observer, err = n.awaitRole(ctx); observer && n.MaxVoters > 0 {
			n.Log.Info("this member is an observer, because the cluster has enough voters", "max-voters", n.MaxVoters)
		}
	}
	if err == nil {
		err = n.awaitRecord(ctx)
	}
	if err == nil {
		return datadir.EndJoining(n.Dir)
	}
	if pki.JoinRefused(err) {
		err = errors.Join(err, datadir.GiveUpJoining(n.Dir))
	}
	return err
}

// awaitRecord waits for the cluster's record and the API certificate.
func (n *Node) awaitRecord(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for {
		changed := n.Store.Changed()
		if _, err := consensus.Record(n.Store); err == nil {
			if err := n.Keys.AwaitServing(ctx); err != nil {
				return model.Problemf(model.Unavailable, "no voter has signed this member's API certificate: %w", err)
			}
			return nil
		} else if !errors.Is(err, fsm.ErrNotFound) {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return model.Problemf(model.Unavailable, "the cluster's record did not reach this member: %w", ctx.Err())
		}
	}
}

// keyLookup returns the function that this member uses to authenticate others. Until protocol level 6 has
// recorded all keys, a certificate from the cluster's CA suffices. A joiner has no records, and relies on the
// keys or the certificate from its enrolment.
func (c Config) keyLookup(peers []pki.JoinPeer) pki.Known {
	joinsByKeys := slices.ContainsFunc(peers, func(p pki.JoinPeer) bool { return p.Key != "" })
	return func(id string) (key string, ca bool) {
		err := c.Store.View(func(v *fsm.View) (err error) {
			if key, err = fsm.Key(v, id); err != nil || key != "" {
				return err
			}
			record, err := v.Cluster()
			ca = record.CAKey != nil || errors.Is(err, fsm.ErrNotFound) && !joinsByKeys
			return nil // keys stay usable even if the cluster record is unreadable
		})
		if err != nil && !errors.Is(err, boltfile.ErrClosed) { // the store may be closed during a handshake, when the member restarts
			c.Log.Error("could not look up a member's key", "id", id, "error", err)
		}
		return key, ca
	}
}
