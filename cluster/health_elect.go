package cluster

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/theseusd/theseus/cluster/consensus"
)

// electLimit is the timeout for getting another member elected.
const electLimit = 10 * time.Second

// electAnother makes the most up-to-date voter start an election immediately. When the leader's log fails,
// Raft steps down before leadership can be transferred, and the other members would take a second or two to
// notice.
func (n *Node) electAnother(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, electLimit)
	defer cancel()
	if !n.awaitNoLeader(ctx) {
		return
	}
	pongs := n.search(ctx)
	able := slices.DeleteFunc(n.raft.Servers(), func(s consensus.Server) bool {
		p, answered := pongs[s.ID]
		return s.ID == n.Self.ID || !s.Voter || !answered || p.Unable != ""
	})
	slices.SortStableFunc(able, func(a, b consensus.Server) int {
		return cmp.Compare(pongs[b.ID].Applied, pongs[a.ID].Applied)
	})
	for _, s := range able {
		if err := n.haveElected(ctx, s); err == nil {
			return
		}
	}
}

// awaitNoLeader waits until this member is no longer the leader, and reports whether the cluster has none.
func (n *Node) awaitNoLeader(ctx context.Context) bool {
	for {
		changed := n.raft.Leadership()
		if id, known := n.raft.Leader(); !known || id != n.Self.ID {
			return !known
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return false
		}
	}
}

var errNotElected = errors.New("this member was not elected")

// haveElected makes s start an election, and waits until it is the leader.
func (n *Node) haveElected(ctx context.Context, s consensus.Server) error {
	ctx, cancel := context.WithTimeout(ctx, pingLimit)
	defer cancel()
	if err := n.raft.HaveElected(s); err != nil {
		return err
	}
	for tick := time.Tick(10 * time.Millisecond); ; {
		if p, err := n.pingOne(ctx, s.ID); err == nil && p.Leading {
			return nil
		}
		select {
		case <-tick:
		case <-ctx.Done():
			return errNotElected
		}
	}
}
