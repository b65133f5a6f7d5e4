package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/estate/lease"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/text/natural"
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
	watches := func(up *model.Upgrade) bool { // a run that bakes also takes over the baseline of one that has overtaken it
		return up.Phase == model.PhaseRolling && (up.ID == b.Passed || b.Passed != "" && slices.Contains(up.Options.First, a.Self.ID))
	}
	switch {
	case err != nil:
		return "", err
	case len(v.faults) > 0:
		return "since the host's last turn, " + natural.List(v.faults, 10), nil
	case slices.ContainsFunc(p.Runs(), watches):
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
	p, err := t.ledger.Look()
	if err != nil {
		return err
	}
	if faults := t.faultsOf(ctx, t.witnesses(ctx, p)); len(faults) > 0 {
		return errors.New(faults[0])
	}
	return t.checkLaterFailures(p.For(t.Upgrade))
}

// witnesses returns the hosts that have had their turn in this run, and are not out again. To keep a large run fast,
// a dispatched one takes only this host's neighbours and the first and the last of the others, as far as they answer.
func (t worker) witnesses(ctx context.Context, p ledger.Picture) (ids []string) {
	rule := p.Estate().Rule(lease.Lease{Run: t.Upgrade}, lease.Seen{})
	done := slices.DeleteFunc(slices.Clone(t.Upgrade.Members), func(row model.Progress) bool {
		return row.Step != model.StepDone || rule.Leased(row.ID)
	})
	slices.SortStableFunc(done, func(x, y model.Progress) int { return cmp.Compare(x.Settled, y.Settled) })
	asked := map[string]bool{}
	neighbours := rule.Neighbours(t.Self.ID)
	for i, row := range done {
		ids = append(ids, row.ID)
		asked[row.ID] = neighbours[row.ID] || i == 0 || i == len(done)-1
	}
	if !hostrun.Dispatched(t.Upgrade) {
		return ids
	}
	ready, _ := t.askMembers(ctx, p.Only(asked).Members)
	return slices.DeleteFunc(ids, func(id string) bool { return !ready[id] })
}
