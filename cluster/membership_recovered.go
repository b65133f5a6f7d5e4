package cluster

import (
	"context"
	"time"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/store/fsm"
)

// recordRecoveredRole records the role that a peers file has given to this member. It retries
// until ctx is done. The leader cannot infer that role, because a voter also lacks its vote while it joins or resyncs.
func (n *Node) recordRecoveredRole(ctx context.Context) {
	for logged := ""; ; {
		err := n.tryRecoveredRole(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		if err.Error() != logged {
			logged = err.Error()
			n.Log.Warn("the role from the peers file is not recorded yet; trying again", "error", err)
		}
		sleep.For(ctx, time.Second)
	}
}

func (n *Node) tryRecoveredRole(ctx context.Context) error {
	voter, noted, err := datadir.RecoveredVote(n.Dir)
	if !noted {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	if err := n.ReadIndex(ctx); err != nil {
		return err
	}
	record, err := n.recordOf(n.Self.ID)
	if err != nil {
		return err
	}
	c := fsm.MemberRole{ID: n.Self.ID, Observer: !voter}
	if record.Observer != c.Observer && n.voteAgrees(c) { // a later change of the vote wins
		if err := n.askForRole(ctx, c); err != nil {
			return err
		}
	}
	return datadir.ForgetRecoveredVote(n.Dir)
}
