package agent

import (
	"context"
	"hash/crc32"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// refreshPolls is the least time between two calls of System.Refresh, in units of Config.Poll.
const refreshPolls = 120

// keepFresh lets an enabled host refresh its package lists and learn the CVE ids of its updates, until ctx ends.
func (a *Agent) keepFresh(ctx context.Context) error {
	var logged string
	polls := refreshPolls + crc32.ChecksumIEEE([]byte(a.Self.ID))%refreshPolls // hosts that start together do not ask together
	for sleep(ctx, time.Duration(polls)*a.Poll) == nil {
		if !a.System.Enabled() || a.inHostTurn() {
			continue
		}
		learnt, err := a.System.Refresh(ctx)
		if err != nil && ctx.Err() == nil && err.Error() != logged {
			a.Log.Warn("could not refresh this host's updates; trying again", "error", err)
		}
		logged = host.ErrorText(err)
		if learnt {
			a.refreshStatus(ctx)
		}
	}
	return ctx.Err()
}

// inHostTurn reports whether this host may be having its turn in a patch or a reboot.
func (a *Agent) inHostTurn() bool {
	p, err := a.ledger.Look()
	return err != nil || slices.ContainsFunc(p.Runs(), func(up *model.Upgrade) bool { return fsm.ChangesHost(up, a.Self.ID) })
}
