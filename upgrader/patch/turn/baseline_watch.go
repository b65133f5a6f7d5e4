package turn

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"path/filepath"
	"slices"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// watches holds the records of a host that goes first. They are apart from its Baseline, which each further turn replaces.
type watches struct {
	Runs map[string]*watch `json:"runs,omitempty"` // by ID
	// Lost holds the parts of the network that runs have lost before their end or failure, until they return or are accepted.
	Lost condition.Parts `json:"lost,omitempty"`
	// Remembered does the same for their other losses.
	Remembered []remembered `json:"remembered,omitempty"`
	// LostIn is the ID of the latest of those runs. An acceptance in an earlier run does not cover them.
	LostIn string `json:"lost-in,omitempty"`
	// Covered is set from a later run's turn until a run has passed. Ended losses are kept meanwhile: an undo may bring them back.
	Covered bool `json:"covered,omitempty"`
}

func (w watches) empty() bool { return len(w.Runs)+len(w.Lost)+len(w.Remembered) == 0 }

// watch is the record for one open run.
type watch struct {
	Start   int                 `json:"start"`          // the run's Runs
	Turn    string              `json:"turn,omitempty"` // the turn that has recorded Before, if any
	Before  condition.Condition `json:"before"`
	Crashes []string            `json:"crashes,omitempty"`

	Tally   tally    `json:"tally,omitzero"`
	ByTurn  []string `json:"by-turn,omitempty"` // see Baseline
	Unready []string `json:"unready,omitempty"` // likewise
	Closed  bool     `json:"closed,omitempty"`  // its losses were accepted or remembered, and later ones hold nothing

	Survivors []string `json:"survivors,omitempty"` // the units of Before that have run after the turn, and have not died since
}

func (k *Keeper) watchesPath() string { return filepath.Join(k.DataDir, "host-watches.json") }

func (k *Keeper) hasWatches() bool { return disk.Exists(k.watchesPath()) }

func (k *Keeper) readWatches() (watches, error) {
	return journal.Read[watches](k.watchesPath(), "check the host's units and network by hand")
}

// changeWatches applies a change to the file, and returns the result. boot is the ID of the present boot.
func (k *Keeper) changeWatches(boot string, change func(*watches)) (watches, error) {
	k.watchMu.Lock()
	defer k.watchMu.Unlock()
	w, err := k.readWatches()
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
	if w.empty() {
		defer k.withRoot.Store(false)
		return w, errors.Join(durable.Remove(k.watchesPath()), durable.Remove(k.markPath()))
	}
	if changed, _ := json.Marshal(w); !bytes.Equal(old, changed) {
		err = journal.Write(k.watchesPath(), w)
		k.withRoot.Store(false)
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
	_, err = k.changeWatches(now.BootID, func(w *watches) {
		w.begin(up, b.Turn, b.Before)
		one := w.Runs[up.ID]
		one.ByTurn = local.AppendMissing(one.ByTurn, b.ByTurn...)
		one.Unready = local.AppendMissing(one.Unready, b.Unready...)
		if b.Passed != "" {
			one.Tally.add(now)
			one.noteSurvivors(now)
		}
	})
	return err
}

// begin keeps the units and mounts from an earlier start of the run, unless the operator has accepted their faults.
func (w *watches) begin(up *model.Upgrade, turn string, before condition.Condition) {
	w.Covered = w.Covered || turn != "" && w.Runs[up.ID] == nil && !w.empty()
	if w.Runs == nil {
		w.Runs = map[string]*watch{}
	}
	next := &watch{Start: up.Runs, Turn: turn, Before: before, Closed: up.Options.Accepts(model.IgnoreLosses)}
	if old := w.Runs[up.ID]; old != nil && (turn == "" || old.Turn != turn) {
		w.keepLosses(up.ID, old, before)
		if !slices.Contains(up.Options.Ignore, model.IgnoreUnhealthy) {
			next.Turn = old.Turn
			next.ByTurn = old.ByTurn
			next.Unready = old.Unready
			next.Survivors = lists.Without(old.Survivors, func(name string) bool {
				return turn != "" && before.Units[name].Well // it has yet to outlive the further turn
			})
			next.Before = old.Before
			next.Before.Network = before.Network
		}
	}
	w.Runs[up.ID] = next
}

// forWatches completes now with the facts that only a watched loss calls for.
func (k *Keeper) forWatches(ctx context.Context, now condition.Condition) (condition.Condition, error) {
	w, err := k.readWatches()
	if err != nil {
		return now, err
	}
	parts := condition.Parts{}
	maps.Copy(parts, w.Lost)
	var unready []string
	for _, one := range w.Runs {
		maps.Copy(parts, one.Before.Network.Parts)
		if !one.Closed {
			unready = append(unready, one.Unready...)
		}
	}
	for _, r := range w.Remembered {
		unready = append(unready, r.Unready...)
	}
	return k.withChecks(ctx, k.withMoved(ctx, now, parts), unready)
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
	if now, err = k.forWatches(ctx, now); err != nil {
		return w, now, err
	}
	w, err = k.changeWatches(now.BootID, func(w *watches) { w.tidy(p, k.Self.ID, now) })
	return w, now, err
}
