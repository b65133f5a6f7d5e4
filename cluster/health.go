package cluster

import (
	"context"
	"sync"
)

// The code in health*.go tracks the other members: which ones answer, which report a failure, why there is
// no leader, and whether this member was removed.
//
// Members are queried on demand (pingOne, Peers, confirmTerm). A member that cannot write its log tells the
// others unprompted, and gives up leadership.

// watchHealth monitors this member and the leader until ctx is done.
func (n *Node) watchHealth(ctx context.Context) {
	var running sync.WaitGroup
	running.Go(func() { n.watchSelf(ctx) })
	running.Go(func() { n.watchLeader(ctx) })
	running.Go(func() { n.watchSilence(ctx) })
	running.Go(func() { n.watchLeadership(ctx) })
	running.Wait()
}
