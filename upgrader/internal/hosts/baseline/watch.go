package baseline

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"github.com/theseusd/theseus/internal/host/condition"
	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/journal"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// watches holds the records of a host that goes first. They are apart from its Baseline, which each further turn replaces.
type watches struct {
	Runs map[string]*watch `json:"runs,omitempty"` // by ID
	// Lost holds the parts of the network that runs have lost before their end or failure, until they return or are accepted.
	Lost condition.Parts `json:"lost,omitempty"`
}

// watch is the record for one open run.
type watch struct {
	Start   int                 `json:"start"`          // the run's Runs
	Turn    string              `json:"turn,omitempty"` // the turn that has recorded Before, if any
	Before  condition.Condition `json:"before"`
	Crashes []string            `json:"crashes,omitempty"`
}

func (k *Keeper) watchesPath() string { return filepath.Join(k.DataDir, "host-watches.json") }

func (k *Keeper) hasWatches() bool { return disk.Exists(k.watchesPath()) }

// changeWatches applies a change to the file, and returns the result. boot is the ID of the present boot.
func (k *Keeper) changeWatches(boot string, change func(*watches)) (watches, error) {
	k.watchMu.Lock()
	defer k.watchMu.Unlock()
	w, err := journal.Read[watches](k.watchesPath(), "check the host's units and network by hand")
	if err != nil {
		return w, err
	}
	old, _ := json.Marshal(w) // it has just been decoded
	marked, err := k.markedBoot()
	if err != nil {
		return w, err
	}
	if marked != "" && boot != "" && marked != boot {
		w.addCrash(marked)
	}
	change(&w)
	if len(w.Runs)+len(w.Lost) == 0 {
		return w, errors.Join(durable.Remove(k.watchesPath()), durable.Remove(k.markPath()))
	}
	if changed, _ := json.Marshal(w); !bytes.Equal(old, changed) {
		err = journal.Write(k.watchesPath(), w)
	}
	if err != nil || boot == "" || boot == marked || k.stopping {
		return w, err
	}
	return w, journal.Write(k.markPath(), boot)
}

// Watch keeps the baseline of a turn for as long as its run is open. Call it again when the turn has passed: crashes count from then on.
func (k *Keeper) Watch(ctx context.Context, up *model.Upgrade, b Baseline) (err error) {
	now := b.Before
	if b.Passed != "" { // the host may have rebooted
		if now, err = k.System.Condition(ctx); err != nil {
			return err
		}
	}
	_, err = k.changeWatches(now.BootID, func(w *watches) { w.begin(up, b.Turn, b.Before) })
	return err
}

// begin keeps the units and mounts from an earlier start of the run, unless the operator has accepted their faults.
func (w *watches) begin(up *model.Upgrade, turn string, before condition.Condition) {
	if w.Runs == nil {
		w.Runs = map[string]*watch{}
	}
	next := &watch{Start: up.Runs, Turn: turn, Before: before}
	if old := w.Runs[up.ID]; old != nil && (turn == "" || old.Turn != turn) {
		w.keepLosses(old, before)
		if !slices.Contains(up.Options.Ignore, model.IgnoreUnhealthy) {
			next.Turn = old.Turn
			next.Before = old.Before
			next.Before.Network = before.Network
		}
	}
	w.Runs[up.ID] = next
}

// keepLosses ends the watch over the network for one run.
func (w *watches) keepLosses(one *watch, now condition.Condition) {
	lost := now.NetworkLosses(one.Before.Network.Parts).Where(acceptable)
	maps.Copy(lost, w.Lost)
	w.Lost = lost
	one.Before.Network = condition.Network{}
}

// tidy drops the runs that have ended, and the losses that are repaired or accepted.
func (w *watches) tidy(p ledger.Picture, self string, now condition.Condition) {
	for id, one := range w.Runs {
		up := p.ByID(id)
		if up != nil && acceptsLosses(up) {
			one.Before.Network.Parts = one.Before.Network.Parts.Where(essential)
		}
		if up == nil || up.Phase.Status() != "working" {
			w.keepLosses(one, now)
		}
		if up == nil || up.Phase == model.PhaseFinished {
			delete(w.Runs, id)
		}
	}
	maps.DeleteFunc(w.Lost, func(text string, was condition.Part) bool { return now.Network.Parts.Has(text, was) })
	for _, up := range p.Runs() {
		if acceptsLosses(up) && up.Member(self) != nil && up.Phase != model.PhaseFailed {
			w.Lost = nil
		}
	}
}

func acceptsLosses(up *model.Upgrade) bool {
	return slices.Contains(up.Options.Ignore, model.IgnoreNetwork)
}

// losses returns the parts of the network that hold up other hosts. Those of every open run count: a later run may carry the same
// updates, and has seen this host only after them.
func (w watches) losses(now condition.Condition) []string {
	lost := now.NetworkLosses(w.Lost)
	for _, one := range w.Runs {
		maps.Copy(lost, now.NetworkLosses(one.Before.Network.Parts).Where(acceptable))
	}
	return lost.Texts()
}

// tidyWatches returns the watches as they are now, with the state of the host. Both are empty during a turn or a maintenance.
func (k *Keeper) tidyWatches(ctx context.Context) (w watches, now condition.Condition, err error) {
	if !k.hasWatches() {
		return w, now, nil
	}
	if now, err = k.present.Get(ctx, k.System.Condition); err != nil {
		return w, now, err
	}
	p, err := k.currentRecords(ctx)
	if err != nil || k.HoldsHost(p) {
		return w, condition.Condition{}, err
	}
	w, err = k.changeWatches(now.BootID, func(w *watches) { w.tidy(p, k.Self.ID, now) })
	return w, now, err
}
