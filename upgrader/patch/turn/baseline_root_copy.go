package turn

import (
	"context"
	"encoding/json"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/upgrader/agent/journal"
)

// rootCopy holds the records that must outlast the data directory, which a restore replaces.
type rootCopy struct {
	Ran     ran     `json:"ran"`
	Watches watches `json:"watches"`
}

// rootRetryPolls is the pause after a failed write of root's copy, in units of Config.Poll.
const rootRetryPolls = 60

// SaveWithRoot renews root's copy of the records if they have changed, or if the last write has failed a while ago.
// Such a failure is only logged, because no turn depends on the copy.
func (k *Keeper) SaveWithRoot(ctx context.Context) (err error) {
	if err := k.recallFromRoot(ctx); err != nil {
		return err
	}
	k.rootMu.Lock()
	defer k.rootMu.Unlock()
	changed := !k.withRoot.Swap(true)
	retryDue := !k.rootFailed.IsZero() && time.Since(k.rootFailed) >= rootRetryPolls*k.Poll
	if !changed && !retryDue {
		return nil
	}
	defer func() {
		if err != nil {
			k.withRoot.Store(false)
		}
	}()
	var c rootCopy
	if c.Ran, err = k.readRan(); err != nil {
		return err
	}
	if c.Watches, err = k.readWatches(); err != nil {
		return err
	}
	note, _ := json.Marshal(c) // it has just been decoded
	err = k.System.KeepNote(ctx, note)
	k.rootFailed = time.Time{}
	if err != nil {
		k.rootFailed = time.Now()
	}
	if err != nil && changed && ctx.Err() == nil {
		k.Log.Warn("after a restore, this host would not know what ran before its updates", "error", err)
	}
	return ctx.Err()
}

// recallFromRoot fills a new data directory from root's copy.
func (k *Keeper) recallFromRoot(ctx context.Context) error {
	if disk.Exists(k.ranPath()) {
		return nil
	}
	note, err := k.System.Note(ctx)
	if err != nil {
		return err
	}
	var c rootCopy
	if err := json.Unmarshal(note, &c); err != nil && len(note) > 0 {
		k.Log.Warn("it is unknown what ran on this host before its last updates", "error", err)
	}
	k.watchMu.Lock()
	defer k.watchMu.Unlock()
	if disk.Exists(k.ranPath()) {
		return nil
	}
	if !c.Watches.empty() && !k.hasWatches() {
		if err := journal.Write(k.watchesPath(), c.Watches); err != nil {
			return err
		}
	}
	return journal.Write(k.ranPath(), c.Ran)
}
