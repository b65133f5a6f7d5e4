package turn

import (
	"context"
	"path/filepath"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// A watched host has a file with the ID of its boot, which theseusd removes when it is told to stop. A file from another boot
// thus proves an end without a shutdown, also on a host that keeps no journal.

func (k *Keeper) markPath() string { return filepath.Join(k.DataDir, "host-boot.json") }

func (k *Keeper) markedBoot() (string, error) {
	return journal.Read[string](k.markPath(), "check whether the host has crashed")
}

func (w *watches) addCrash(boot string) {
	for _, one := range w.Runs {
		one.Crashes = local.AppendMissing(one.Crashes, boot)
	}
}

// MarkBoot keeps the mark of this boot until ctx ends.
func (k *Keeper) MarkBoot(ctx context.Context) error {
	for k.hasWatches() {
		now, err := k.System.Condition(ctx)
		if err == nil {
			_, err = k.changeWatches(now.BootID, func(*watches) {})
		}
		if err == nil || !sleep.For(ctx, GracePolls*k.Poll) { // Health reports a lasting error
			break
		}
	}
	<-ctx.Done()
	k.watchMu.Lock()
	defer k.watchMu.Unlock()
	k.stopping = true
	if !k.hasWatches() {
		return ctx.Err()
	}
	if err := durable.Remove(k.markPath()); err != nil {
		k.Log.Warn("a bake may take this shutdown for a crash", "error", err)
	}
	return ctx.Err()
}
