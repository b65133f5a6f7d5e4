package cluster

import (
	"context"

	"github.com/theseusd/theseus/cluster/datadir"
)

// pathRemoved is the call that notifies a member of its removal.
const pathRemoved = "/removed"

func (n *Node) answerRemoved(_ context.Context, peer string, _ []byte) (any, error) {
	n.removed.Store(true)
	n.Log.Error("this member was removed from the cluster; to join again it needs an empty data directory", "by", peer)
	return struct{}{}, datadir.NoteRemoved(n.Dir, peer)
}

// Removed reports whether this member has learned of its removal.
func (n *Node) Removed() bool {
	_, led := n.raft.Leader()
	return n.removed.Load() || !led && n.stranger.Load()
}

// turnedAway notes that a leader refused this member as a non-member, as happens if it was down during its
// removal. The flag is not persisted, and is cleared at the next leadership change: an uncommitted removal
// may be undone, and a partitioned leader does not know recent joiners.
func (n *Node) turnedAway() {
	if n.removed.Load() || n.stranger.Swap(true) {
		return
	}
	n.Log.Error("the leader does not know this member any more: it was removed from the cluster; to join again it needs an empty data directory")
}

// watchLeadership clears the flag set by turnedAway whenever leadership changes.
func (n *Node) watchLeadership(ctx context.Context) {
	for changed := n.raft.Leadership(); ; {
		select {
		case <-changed:
			changed = n.raft.Leadership()
			n.stranger.Store(false)
		case <-ctx.Done():
			return
		}
	}
}
