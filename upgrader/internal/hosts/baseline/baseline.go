// Package baseline records a host before its turn, and finds out during and after the turn whether it is worse off.
package baseline

import (
	"context"
	"path/filepath"
	"slices"
	"sync"

	"github.com/theseusd/theseus/internal/host/condition"
	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/upgrader/internal/agent/journal"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
)

// Keeper keeps the baseline of this host.
type Keeper struct {
	*local.Config

	mu sync.Mutex // held while the baseline's file is replaced or removed

	verdictsMu sync.Mutex
	verdicts   map[string]verdict // by service; see CheckRepaired
}

// New returns a Keeper that answers other members.
func New(c *local.Config) *Keeper {
	k := &Keeper{Config: c, verdicts: map[string]verdict{}}
	c.Cluster.Handle(PathHostFaults, k.answerHostFaults)
	return k
}

// GracePolls is how long a stopped unit or a lost port may take to return, in units of Config.Poll.
const GracePolls = 10

// Baseline is the condition of this host before its turn. The turn fails if the host ends up worse. The file
// stays until the run is over and the host is repaired.
type Baseline struct {
	Turn   string              `json:"turn"` // see TurnKey
	Before condition.Condition `json:"before"`
	// Passed is the ID of the run, once the turn has passed. From then on an operator may have stopped a unit.
	Passed string `json:"passed,omitempty"`
	// Earlier is Before of an earlier turn whose faults an operator has accepted. They are warnings in this turn.
	Earlier condition.Condition `json:"earlier,omitzero"`
	// Excused names the losses that the drains of the services in Drained may have caused, such as a stopped
	// keepalived. They count only after the undrain.
	Drained []string `json:"drained,omitempty"`
	Excused []string `json:"excused,omitempty"`
	// Undo is set in `host undo`, which may remove the units that the patch has added.
	Undo bool `json:"undo,omitempty"`
}

// LossRemedy is the advice for a host that is worse off.
const LossRemedy = "repair that, or list the unit or mount under \"ignore\" in " + system.ConfigFile

func (k *Keeper) path() string { return filepath.Join(k.DataDir, "host-baseline.json") }

// Read returns the zero baseline if there is none.
func (k *Keeper) Read() (b Baseline, err error) {
	return journal.Read[Baseline](k.path(), "check the host's units and mounts by hand")
}

// Write replaces the baseline.
func (k *Keeper) Write(b Baseline) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	return journal.Write(k.path(), b)
}

// drop removes the baseline of a turn, unless a later turn has replaced it.
func (k *Keeper) drop(turn string) error {
	k.mu.Lock()
	defer k.mu.Unlock()
	if b, err := k.Read(); err != nil || b.Turn != turn {
		return err
	}
	return durable.Remove(k.path())
}

// Comparison holds the losses of a host since its baseline.
type Comparison struct {
	Faults, Warnings []string
	Final            bool // waiting will not repair every fault
	Settling         int  // the number of faults that are of this kind
}

// Compare compares the host as it is now with b.
func (k *Keeper) Compare(ctx context.Context, b Baseline) (v Comparison, err error) {
	now, err := k.System.Condition(ctx)
	if err != nil {
		return v, err
	}
	for _, loss := range now.Losses(b.Before) {
		switch file := b.Before.Units[loss.Name].File; {
		case b.Undo && file != "" && !disk.Exists(file):
		case loss.Kind == condition.Warning:
			v.Warnings = append(v.Warnings, loss.Text)
		case loss.Kind == condition.Stopped && b.Passed != "":
		case !slices.Contains(b.Excused, loss.Name):
			v.Faults = append(v.Faults, loss.Text)
			v.Final = v.Final || !now.Booting && (loss.Kind == condition.Stopped || loss.Kind == condition.Broken)
			if loss.Kind == condition.Settling {
				v.Settling++
			}
		}
	}
	for _, loss := range now.Losses(b.Earlier) {
		if loss.Kind != condition.Warning {
			v.Warnings = append(v.Warnings, loss.Text)
		}
	}
	return v, nil
}
