package turn

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/node"
)

// The code in baseline*.go records a host before its turn, and finds out during and after the turn whether it is worse off.

// Keeper keeps the baseline of this host.
type Keeper struct {
	*local.Config

	mu sync.Mutex // held while the baseline's file is replaced or removed

	started time.Time
	present local.Shared[condition.Condition]

	watchMu   sync.Mutex // guards the files of the watches, and the next two fields
	stopping  bool       // this process has removed its mark of the boot
	lostSince time.Time  // when Health first saw the present losses

	withRoot   atomic.Bool // root has been offered the current records
	rootMu     sync.Mutex  // held while root's copy is written; guards the next field
	rootFailed time.Time   // of the last write, or zero if that has succeeded

	verdictsMu sync.Mutex
	verdicts   map[string]verdict // by service; see CheckRepaired
}

// NewBaselineKeeper returns a Keeper that answers other members.
func NewBaselineKeeper(c *local.Config) *Keeper {
	k := &Keeper{Config: c, started: time.Now(), present: local.NewShared[condition.Condition](), verdicts: map[string]verdict{}}
	c.Cluster.Handle(PathHostFaults, k.answerHostFaults)
	node.Handle(c.Cluster, pathHostHeld, k.unacceptedLosses)
	node.Handle(c.Cluster, pathHostAddresses, ownAddresses)
	node.Handle(c.Cluster, PathHeldAddresses, answerHeldAddresses)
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
	// Paused names the parts of the network that went when the turn stopped services. They count only after their start.
	Paused []string `json:"paused,omitempty"`
	// First is set if the other hosts of the run wait for this one; see Watch.
	First bool `json:"first,omitempty"`
	// ByTurn names the losses that a first host had when the turn's work ended; see condition.HoldsByTurn.
	ByTurn []string `json:"by-turn,omitempty"`
	// Ready names the services of a first host that the turn was not to restart, and whose check passed before it.
	// Unready names those of them whose check failed afterwards.
	Ready   []string `json:"ready,omitempty"`
	Unready []string `json:"unready,omitempty"`
	// Undo is set in `host undo`, which may remove the units that the patch has added.
	Undo bool `json:"undo,omitempty"`
}

// LossRemedy is the advice for a host that is worse off.
const LossRemedy = "repair that, or list the unit, mount or address under \"ignore\" in " + system.ConfigFile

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
	Units            []string // the names of the units among the faults
	Holding          []string // the names of the warnings that can hold other hosts
	ByRequest        int      // the number of those units that systemd was told to stop
	Final            bool     // waiting will not repair every fault
	Settling         int      // the number of faults that are of this kind
	Shared           bool     // one fault is an address on several hosts, which a takeover causes for a moment
	RestartedMovers  []string // the units that move addresses, and were started since the baseline
	OwnTest          bool     // the healthy command of host.yaml is among the faults
}

// Compare compares the host as it is now with b.
func (k *Keeper) Compare(ctx context.Context, b Baseline) (v Comparison, err error) {
	now, err := k.present.Get(ctx, k.System.Condition)
	if err != nil {
		return v, err
	}
	now = k.withMoved(ctx, now, b.Before.Network.Parts)
	if b.Passed != "" { // the turn would have failed for a unit that its updates had ended
		b.Before = withoutRetired(b.Before, now, slices.Collect(maps.Keys(b.Before.Units)))
	}
	for _, loss := range now.Losses(b.Before) {
		switch file := b.Before.Units[loss.Name].File; {
		case b.Undo && file != "" && !disk.Exists(file):
		case loss.Kind == condition.Warning:
			v.Warnings = append(v.Warnings, loss.Text)
			if loss.Hold != condition.NoHold {
				v.Holding = append(v.Holding, loss.Name)
			}
		case b.Passed != "" && stoppedByHand(now, loss):
		case !slices.Contains(b.Excused, loss.Name):
			v.Faults = append(v.Faults, loss.Text)
			if _, isUnit := b.Before.Units[loss.Name]; isUnit {
				v.Units = append(v.Units, loss.Name)
			}
			if now.Stops[loss.Name] == unit.Asked {
				v.ByRequest++
			}
			v.Final = v.Final || !now.Booting && (loss.Kind == condition.Stopped || loss.Kind == condition.Broken)
			v.OwnTest = v.OwnTest || loss.Kind == condition.Unhealthy
			if loss.Kind == condition.Settling {
				v.Settling++
			}
		}
	}
	v.addNetwork(networkLosses(ctx, now, b.Before), b, now.Booting)
	v.addShared(k.newlyShared(ctx, now, b.Before))
	v.RestartedMovers = now.RestartedMovers(b.Before)
	for _, loss := range now.Losses(b.Earlier) {
		if loss.Kind != condition.Warning {
			v.Warnings = append(v.Warnings, loss.Text)
		}
	}
	return v, nil
}

// stoppedByHand reports whether a loss after a turn may be a person's stop. The turn's maintainer scripts have ended by then.
func stoppedByHand(now condition.Condition, loss condition.Loss) bool {
	return now.Stops[loss.Name] == unit.Asked || loss.Kind == condition.Stopped && !now.Died(loss.Name)
}
