package turn

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// This file compares a host with its baseline after its turn. A fault then keeps its services drained if they
// still are, and holds up the next turn, the end of the run, and the next run.

// Unrepaired describes the faults that this host has since a turn that is over, or returns "".
func (k *Keeper) Unrepaired(ctx context.Context) (string, error) {
	if _, _, err := k.tidyWatches(ctx); err != nil {
		return "", err
	}
	return k.faults(ctx)
}

// faults is Unrepaired for a turn that waits. It looks at the host only once.
func (k *Keeper) faults(ctx context.Context) (string, error) {
	b, err := k.Read()
	if err != nil || b.Turn == "" {
		return "", err
	}
	p, err := k.currentRecords(ctx)
	if err != nil || k.HoldsHost(p) {
		return "", err
	}
	v, err := k.Compare(ctx, b)
	watches := func(up *model.Upgrade) bool { // a run that bakes also takes over the baseline of one that has overtaken it
		return up.Phase == model.PhaseRolling && (up.ID == b.Passed || b.Passed != "" && slices.Contains(up.Options.First, k.Self.ID))
	}
	switch {
	case err != nil:
		return "", err
	case len(v.Faults) > 0:
		return "since the host's last turn, " + natural.List(v.Faults, 10), nil
	case slices.ContainsFunc(p.Runs, watches):
		return "", nil
	}
	return "", k.drop(b.Turn)
}

func (k *Keeper) currentRecords(ctx context.Context) (ledger.Picture, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := k.Cluster.ReadIndex(ctx); err != nil {
		return ledger.Picture{}, err
	}
	return k.Look()
}

// PathHostFaults asks a member for the result of Unrepaired.
const PathHostFaults = "/host/faults"

// faultsLimit is the timeout of that call. It includes the healthy command of host.yaml.
const faultsLimit = time.Minute

func (k *Keeper) answerHostFaults(ctx context.Context, _ json.RawMessage) (any, error) {
	return k.faults(ctx)
}

// FaultsOf describes those of the given hosts that are worse off than before their last turn, or cannot tell.
func (k *Keeper) FaultsOf(ctx context.Context, members map[string]model.Member, ids []string) []string {
	ctx, cancel := context.WithTimeout(ctx, faultsLimit)
	defer cancel()
	all := make([]string, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() {
			var faults string
			switch err := k.Cluster.Call(ctx, id, PathHostFaults, struct{}{}, &faults); {
			case err != nil:
				all[i] = members[id].Name + " could not be checked: " + ledger.Brief(peer.Silence(err))
			case faults != "":
				all[i] = members[id].Name + ": " + faults + ": " + LossRemedy
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(all, func(text string) bool { return text == "" })
}

// verdict is a result of Unrepaired.
type verdict struct {
	faults string
	at     time.Time
}

// CheckRepaired returns an error while the host is worse off than before its last turn. An instance may pass its
// probes and still be useless, as without its data volume.
func (k *Keeper) CheckRepaired(ctx context.Context, service string) error {
	k.verdictsMu.Lock()
	last := k.verdicts[service]
	k.verdictsMu.Unlock()
	if last.faults == "" || time.Since(last.at) >= GracePolls*k.Poll {
		faults, err := k.Unrepaired(ctx)
		if err != nil {
			return fmt.Errorf("%s stays drained, because its host cannot be checked: %w", service, err)
		}
		last = verdict{faults, time.Now()}
		k.verdictsMu.Lock()
		k.verdicts[service] = last
		k.verdictsMu.Unlock()
	}
	if last.faults != "" {
		return fmt.Errorf("%s stays drained: %s: %s", service, last.faults, LossRemedy)
	}
	return nil
}
