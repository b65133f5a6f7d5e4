package turn

import (
	"context"
	"hash/crc32"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// refreshPolls is the least time between two calls of System.Refresh, in units of Config.Poll.
const refreshPolls = 120

// KeepFresh lets an enabled host refresh its package lists and learn the CVE ids of its updates, until ctx ends.
func (w *Inventory) KeepFresh(ctx context.Context) error {
	var logged string
	polls := refreshPolls + crc32.ChecksumIEEE([]byte(w.Self.ID))%refreshPolls // hosts that start together do not ask together
	for sleep.For(ctx, time.Duration(polls)*w.Poll) {
		if !w.System.Enabled() || w.inHostTurn() {
			continue
		}
		learnt, err := w.System.Refresh(ctx)
		if err != nil && ctx.Err() == nil && err.Error() != logged {
			w.Log.Warn("could not refresh this host's updates; trying again", "error", err)
		}
		logged = host.ErrorText(err)
		if learnt {
			w.refreshStatus(ctx)
		}
	}
	return ctx.Err()
}

// inHostTurn reports whether this host may be having its turn in a patch or a reboot.
func (w *Inventory) inHostTurn() bool {
	p, err := w.Look()
	return err != nil || slices.ContainsFunc(p.Runs, func(up *model.Upgrade) bool { return fsm.ChangesHost(up, w.Self.ID) })
}
