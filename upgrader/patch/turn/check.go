package turn

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// checkHost chooses and downloads this host's updates, and records its plan.
func (a *Agent) checkHost(ctx context.Context, t *agent.Task) error {
	up := t.Upgrade
	if rollout.Finished(*up.Member(a.Self.ID)) { // this host finished in an earlier run
		t.SetChecked(nil, nil)
		return nil
	}
	found, err := a.ownFindings(ctx, *up.Archive.Hosts)
	findings := agent.Refusals(found, up.Options)
	var ranks map[string]int
	if err == nil && len(findings) == 0 {
		ranks, err = a.ranks(ctx)
	}
	var noUpdates bool
	if err == nil && len(findings) == 0 {
		findings, err = a.recordPlan(ctx, t.Picture, t.Upgrade)
		noUpdates = err != nil
	}
	if err = step.FinalIfRefused(err); step.IsFailure(err) {
		findings = append(findings, err.Error())
	} else if err != nil {
		return a.noteOnce(ctx, up, err)
	}
	if len(findings) > 0 && leavesBehind(t.Upgrade, a.Self.ID, noUpdates) {
		c := fsm.HostWork{ID: up.ID, Run: up.Runs, Member: a.Self.ID, Work: model.HostWork{LeftBehind: true}}
		if err := a.Propose(ctx, fsm.OpHostWork, c); err != nil {
			return err
		}
	}
	t.SetChecked(ranks, findings)
	return ctx.Err()
}

// leavesBehind reports whether a run goes on without a host that has failed its checks. noUpdates is set if the host cannot get
// its updates. Any other finding on a first host holds the others up, because it may come from an earlier patch.
func leavesBehind(up *model.Upgrade, member string, noUpdates bool) bool {
	switch {
	case !patch.Updates(up):
		return false
	case patch.Purpose(up) != "":
		return noUpdates || !slices.Contains(up.Options.First, member)
	}
	return noUpdates && up.Options.More[model.OptionParallel] != ""
}

// recordPlan fixes the list of this host's updates and records its plan. It returns the findings that refuse those
// updates.
func (a *Agent) recordPlan(ctx context.Context, p ledger.Picture, up *model.Upgrade) ([]string, error) {
	q := requestOf(up)
	if patch.Updates(up) {
		q.run = up
		if err := a.lookBeforeFreeze(ctx, up); err != nil {
			return nil, err
		}
	}
	plan, err := a.plan(ctx, patchID(up), q)
	if err != nil {
		return nil, err
	}
	plan.Findings = append(plan.Findings, a.successorFindings(ctx, p.Members, *up, a.Self.ID, &plan)...)
	w := fsm.HostWorkAt(p.Cluster.Level, plan.HostWork)
	note := strings.Join(append([]string{a.Self.Name + ": plan: " + patch.Describe(w)}, patch.UndoNotes(w)...), "; ")
	if w, err = a.asShown(q.HostRun, w); err != nil {
		return nil, err
	}
	return agent.Refusals(plan.Findings, up.Options),
		a.Propose(ctx, fsm.OpHostWork, fsm.HostWork{ID: up.ID, Run: up.Runs, Member: a.Self.ID, Work: w, Note: note})
}

// noteOnce writes to the transcript, once, why this host's checks are waiting. It returns that reason.
func (a *Agent) noteOnce(ctx context.Context, up *model.Upgrade, cause error) error {
	note := a.Self.Name + ": waits: " + ledger.Brief(cause)
	a.mu.Lock()
	noted := a.noted[up.RunID()] == note
	a.mu.Unlock()
	if !noted && a.Propose(ctx, fsm.OpUpgradeEvent, fsm.UpgradeEvent{ID: up.ID, Member: a.Self.ID, Note: note}) == nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.noted[up.RunID()] = note
	}
	return cause
}

// verifyHost checks this host and its services once more, after the last turn.
func (a *Agent) verifyHost(ctx context.Context, t *agent.Task) error {
	if spec.LeftBehind(*t.Upgrade.Member(a.Self.ID)) { // it fails the run in any case
		t.SetVerified()
		return nil
	}
	if err := t.AwaitUnprepared(ctx); err != nil {
		return err
	}
	if err := a.verifyServices(ctx, t.Upgrade); err != nil {
		return a.noteOnce(ctx, t.Upgrade, err)
	}
	if t.Upgrade.Member(a.Self.ID).Step == model.StepDone { // a skipped host may have a fault that the run has accepted
		faults, err := a.baselines.Unrepaired(ctx)
		if faults != "" {
			err = errors.New(faults + ": " + LossRemedy)
		}
		if err != nil {
			return a.noteOnce(ctx, t.Upgrade, err)
		}
	}
	if FollowsProofs(t.Upgrade, a.Self.ID) { // the schedule reads the record next
		if err := a.proofs.Look(ctx); err != nil {
			return a.noteOnce(ctx, t.Upgrade, err)
		}
	} else {
		a.recordLeftOut(ctx, t.Upgrade)
	}
	t.SetVerified()
	return nil
}

// recordLeftOut renews this host's record, from which the result of a run takes the reasons for the updates that were left out.
// The result can do without them, so a failure is only logged.
func (a *Agent) recordLeftOut(ctx context.Context, up *model.Upgrade) {
	if w := up.Member(a.Self.ID).Host; w == nil || len(w.LeftOut) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, LookLimit/4) // the verification has a limit too
	defer cancel()
	if err := a.proofs.Look(ctx); err != nil {
		a.Log.Warn("could not record why this host leaves updates out", "error", err)
	}
}

// pathRanks asks a member for the ranks of its instances, for the dry run of a patch or a reboot.
const pathRanks = "/host/ranks"

func (a *Agent) ranks(ctx context.Context) (map[string]int, error) {
	services, err := a.Host.Services(ctx)
	if err != nil {
		return nil, err
	}
	return a.monitor.Ranks(ctx, services)
}
