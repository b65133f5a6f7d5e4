package patching

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/estate/dispatch"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/agent/executor"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/internal/agent/monitor"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/internal/hosts/baseline"
	"github.com/theseusd/theseus/upgrader/internal/hosts/blame"
	"github.com/theseusd/theseus/upgrader/internal/hosts/inventory"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/schedule"
)

// The intervals of the watch over a run's first hosts, in units of Config.Poll.
const (
	bakePolls    = 2  // between two looks at their reports
	verdictPolls = 10 // for which a fault must last
)

// watchFirst runs on the leader while the first hosts of a run bake. It ends when one of them has a lasting fault, or
// when the others may follow.
func (a *Agent) watchFirst(ctx context.Context, t *executor.Task) error {
	since := map[string]time.Time{} // by member, the start of its present fault
	var checked, due time.Time
	var archive sync.WaitGroup
	defer archive.Wait()
	watching, stop := context.WithCancel(ctx)
	defer stop()
	archive.Go(func() { a.watchArchive(watching, t.Upgrade) })
	for sleep.For(ctx, bakePolls*a.Poll) {
		p, err := a.Ledger().Look()
		up := p.ByID(t.Upgrade.ID)
		if err != nil || up == nil || up.Bake == nil {
			return cmp.Or(err, errors.New("the run no longer bakes"))
		}
		p = p.For(up)
		ends := up.Bake.Passed >= dispatch.BakeTime(up.Options) && up.Paused == nil && schedule.Open(up.Options, time.Now())
		if !ends && len(since) == 0 && !reportsFault(p) && time.Since(checked) < inventory.StatusPolls*a.Poll {
			continue
		}
		checked = time.Now()
		found := a.checkFirstHosts(ctx, p)
		if !ends || due.IsZero() || slices.ContainsFunc(up.Options.First, p.Estate().Disturbed) {
			due = time.Now()
		}
		maps.DeleteFunc(since, func(id string, _ time.Time) bool { return !step.IsFailure(found[id]) })
		why := ""
		for _, id := range slices.Sorted(maps.Keys(found)) {
			if ends || step.IsFailure(found[id]) {
				why = p.Members[id].Name + ": " + ledger.Brief(found[id])
			}
			if step.IsFailure(found[id]) && since[id].IsZero() {
				since[id] = time.Now()
			}
			lasting := step.IsFailure(found[id]) && time.Since(since[id]) >= verdictPolls*a.Poll
			if lasting || time.Since(due) >= up.Options.Deadline {
				t.Outcome = failBake(p, id, found[id])
				return ctx.Err()
			}
		}
		if old := t.Waiting(); old == nil || *old == "" || why == "" { // a reason's text may differ each time
			t.Announce(why)
		}
		if ends && len(found) == 0 {
			stop()
			archive.Wait()
			t.Outcome = a.endBake(ctx, p)
			return ctx.Err()
		}
	}
	return ctx.Err()
}

// reportsFault reports whether a first host has reported an unhealthy instance that no other work explains.
func reportsFault(p ledger.Picture) bool {
	return slices.ContainsFunc(p.Upgrade.Options.First, func(id string) bool {
		return slices.ContainsFunc(p.Members[id].Services, func(in model.Instance) bool { return !in.Healthy }) && !p.Estate().Disturbed(id)
	})
}

// checkFirstHosts returns an error for each first host that is not known to be well. It is a failure if the host is
// known to be unwell, and no other work explains that.
func (a *Agent) checkFirstHosts(ctx context.Context, p ledger.Picture) map[string]error {
	first := map[string]model.Progress{}
	for _, row := range p.Upgrade.Members {
		if slices.Contains(p.Upgrade.Options.First, row.ID) {
			first[row.ID] = row
		}
	}
	return local.AskAll(first, func(id string) (error, bool) {
		err := a.checkFirstHost(ctx, p, first[id])
		return err, err != nil
	})
}

func (a *Agent) checkFirstHost(ctx context.Context, p ledger.Picture, row model.Progress) error {
	estate := p.Estate()
	if l, leased := estate.Of(row.ID); leased {
		return errors.New("it cannot be judged while " + estate.Describe(l))
	}
	if err := blame.CheckNotUndone(a.Records, p, row); err != nil {
		return err
	}
	var faults string
	if err := a.monitor.CallHost(ctx, row.ID, 0, baseline.PathHostFaults, struct{}{}, &faults); err != nil {
		return fmt.Errorf("it could not be checked: %v", peer.Silence(err))
	}
	explained := estate.Disturbed(row.ID)
	for _, in := range p.Members[row.ID].Services {
		answer, err := a.monitor.AskHost(ctx, row.ID, in.Timeout, monitor.Question{Service: in.Service})
		if err != nil {
			return fmt.Errorf("%s could not be probed: %v", in.Service, peer.Silence(err))
		}
		if !answer.Healthy {
			faults = in.Service + " is not healthy: " + answer.Reason
			explained = explained || answer.Starting
		}
	}
	if faults != "" && explained {
		return errors.New(faults)
	}
	return step.FailureOf(faults)
}

func failBake(p ledger.Picture, id string, cause error) rollout.Action {
	reason := "during the bake: " + ledger.Brief(cause)
	return rollout.Action{Op: fsm.OpRunBake, Body: fsm.RunBake{ID: p.Upgrade.ID, Run: p.Upgrade.Runs, Member: id, Reason: reason,
		Withdrawn: errors.Is(cause, blame.ErrWithdrawn), Note: fmt.Sprintf("%s: %s: %s", p.Members[id].Name, model.StepFailed, reason)}}
}
