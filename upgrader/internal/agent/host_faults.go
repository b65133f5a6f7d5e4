package agent

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/host/hazard"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// This file compares a host with its baseline after its turn. A fault then keeps its services drained if they
// still are, and holds up the next turn, the end of the run, and the next run.

// unrepaired describes the faults that this host has since a turn that is over, or returns "".
func (a *Agent) unrepaired(ctx context.Context) (string, error) {
	b, err := a.readBaseline()
	if err != nil || b.Turn == "" {
		return "", err
	}
	p, err := a.currentRecords(ctx)
	if err != nil || a.holdsHost(p) {
		return "", err
	}
	v, err := a.compare(ctx, b)
	switch up := p.Upgrade; {
	case err != nil:
		return "", err
	case len(v.faults) > 0:
		return "since the host's last turn, " + hazard.List(v.faults, 10), nil
	case up != nil && up.ID == b.Passed && up.Phase == model.PhaseRolling:
		return "", nil
	}
	return "", a.dropBaseline(b.Turn)
}

func (a *Agent) currentRecords(ctx context.Context) (ledger.Picture, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	if err := a.Cluster.ReadIndex(ctx); err != nil {
		return ledger.Picture{}, err
	}
	return a.ledger.Look()
}

// pathHostFaults asks a member for the result of unrepaired.
const pathHostFaults = "/host/faults"

// faultsLimit is the timeout of that call. It includes the healthy command of host.yaml.
const faultsLimit = time.Minute

func (a *Agent) answerHostFaults(ctx context.Context, _ json.RawMessage) (any, error) {
	return a.unrepaired(ctx)
}

// faultsOf describes those of the given hosts that are worse off than before their last turn, or cannot tell.
func (t worker) faultsOf(ctx context.Context, ids []string) []string {
	ctx, cancel := context.WithTimeout(ctx, faultsLimit)
	defer cancel()
	all := make([]string, len(ids))
	var wg sync.WaitGroup
	for i, id := range ids {
		wg.Go(func() {
			var faults string
			switch err := t.Agent.Cluster.Call(ctx, id, pathHostFaults, struct{}{}, &faults); {
			case model.KindOf(err) == model.NotFound: // an earlier release keeps no baseline
			case err != nil:
				all[i] = t.Members[id].Name + " could not be checked: " + ledger.Brief(peer.Silence(err))
			case faults != "":
				all[i] = t.Members[id].Name + ": " + faults + ": " + lossRemedy
			}
		})
	}
	wg.Wait()
	return slices.DeleteFunc(all, func(text string) bool { return text == "" })
}

// checkDoneHosts returns an error, so that the turn waits, if a unit of an earlier host has died after its probation.
func (t *hostTurn) checkDoneHosts(ctx context.Context) error {
	var done []string
	for _, row := range t.Upgrade.Members {
		if row.Step == model.StepDone {
			done = append(done, row.ID)
		}
	}
	if faults := t.faultsOf(ctx, done); len(faults) > 0 {
		return errors.New(faults[0])
	}
	return nil
}
