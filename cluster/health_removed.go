package cluster

import (
	"context"

	"github.com/theseusd/theseus/cluster/datadir"
)

// PathRemoved is the call that notifies a member of its removal.
const PathRemoved = "/removed"

func (h *Health) answerRemoved(_ context.Context, peer string, _ []byte) (any, error) {
	h.removed.Store(true)
	h.Log.Error("this member was removed from the cluster; to join again it needs an empty data directory", "by", peer)
	return struct{}{}, datadir.NoteRemoved(h.Dir, peer)
}

// Removed reports whether this member has learned of its removal.
func (h *Health) Removed() bool {
	_, led := h.Raft.Leader()
	return h.removed.Load() || !led && h.stranger.Load()
}

// TurnedAway notes that a leader refused this member as a non-member, as happens if it was down during its
// removal. The flag is not persisted, and is cleared at the next leadership change: an uncommitted removal
// may be undone, and a partitioned leader does not know recent joiners.
func (h *Health) TurnedAway() {
	if h.removed.Load() || h.stranger.Swap(true) {
		return
	}
	h.Log.Error("the leader does not know this member any more: it was removed from the cluster; to join again it needs an empty data directory")
}

// watchLeadership clears the flag set by TurnedAway whenever leadership changes.
func (h *Health) watchLeadership(ctx context.Context) {
	for changed := h.Raft.Leadership(); ; {
		select {
		case <-changed:
			changed = h.Raft.Leadership()
			h.stranger.Store(false)
		case <-ctx.Done():
			return
		}
	}
}
