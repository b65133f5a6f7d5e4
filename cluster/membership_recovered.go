package cluster

import (
	"context"
	"time"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/store/fsm"
)

// RecordRecoveredRole records the role that a peers file has given to this member, whose data directory is dir. It retries
// until ctx is done. The leader cannot infer that role, because a voter also lacks its vote while it joins or resyncs.
func (ms *Members) RecordRecoveredRole(ctx context.Context, dir string) {
	for logged := ""; ; {
		err := ms.tryRecoveredRole(ctx, dir)
		if err == nil || ctx.Err() != nil {
			return
		}
		if err.Error() != logged {
			logged = err.Error()
			ms.Log.Warn("the role from the peers file is not recorded yet; trying again", "error", err)
		}
		sleep.For(ctx, time.Second)
	}
}

func (ms *Members) tryRecoveredRole(ctx context.Context, dir string) error {
	voter, noted, err := datadir.RecoveredVote(dir)
	if !noted {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, changeLimit)
	defer cancel()
	if err := ms.Commits.ReadIndex(ctx); err != nil {
		return err
	}
	record, err := ms.recordOf(ms.Self.ID)
	if err != nil {
		return err
	}
	c := fsm.MemberRole{ID: ms.Self.ID, Observer: !voter}
	if record.Observer != c.Observer && ms.voteAgrees(c) { // a later change of the vote wins
		if err := ms.askForRole(ctx, c); err != nil {
			return err
		}
	}
	return datadir.ForgetRecoveredVote(dir)
}
