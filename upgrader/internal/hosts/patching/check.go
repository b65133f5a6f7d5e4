package patching

import (
	"context"
	"errors"
	"strings"

	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/agent/executor"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/internal/hosts/baseline"
	"github.com/theseusd/theseus/upgrader/internal/hosts/blame"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// checkHost chooses and downloads this host's updates, and records its plan.
func (a *Agent) checkHost(ctx context.Context, t *executor.Task) error {
	up := t.Upgrade
	if rollout.Finished(*up.Member(a.Self.ID)) { // this host finished in an earlier run
		t.SetChecked(nil, nil)
		return nil
	}
	found, err := a.ownFindings(ctx, *up.Archive.Hosts)
	findings := executor.Refusals(found, up.Options)
	var ranks map[string]int
	if err == nil && len(findings) == 0 {
		ranks, err = a.ranks(ctx)
	}
	if err == nil && len(findings) == 0 {
		findings, err = a.recordPlan(ctx, t.Picture)
	}
	if err = step.FinalIfRefused(err); step.IsFailure(err) {
		findings = append(findings, err.Error())
	} else if err != nil {
		return a.noteOnce(ctx, up, err)
	}
	t.SetChecked(ranks, findings)
	return ctx.Err()
}

// recordPlan fixes the list of this host's updates and records its plan. It returns the findings that refuse those
// updates.
func (a *Agent) recordPlan(ctx context.Context, p ledger.Picture) ([]string, error) {
	up := p.Upgrade
	plan, err := a.plan(ctx, patchID(up), *up.Archive.Hosts)
	if err != nil {
		return nil, err
	}
	failed, err := blame.Read(a.Records)
	if err != nil {
		return nil, err
	}
	w := fsm.HostWorkAt(p.Cluster.Level, plan.HostWork)
	note := strings.Join(append([]string{a.Self.Name + ": plan: " + hostrun.Describe(w)}, hostrun.UndoNotes(w)...), "; ")
	return append(preflight.Refusals(failed.Findings(p, a.Self.ID, w)), executor.Refusals(plan.Findings, up.Options)...),
		a.Ledger().Propose(ctx, fsm.OpHostWork, fsm.HostWork{ID: up.ID, Run: up.Runs, Member: a.Self.ID, Work: w, Note: note})
}

// noteOnce writes to the transcript, once, why this host's checks are waiting. It returns that reason.
func (a *Agent) noteOnce(ctx context.Context, up *model.Upgrade, cause error) error {
	note := a.Self.Name + ": waits: " + ledger.Brief(cause)
	a.mu.Lock()
	noted := a.noted[up.RunID()] == note
	a.mu.Unlock()
	if !noted && a.Ledger().Propose(ctx, fsm.OpUpgradeEvent, fsm.UpgradeEvent{ID: up.ID, Member: a.Self.ID, Note: note}) == nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.noted[up.RunID()] = note
	}
	return cause
}

// verifyHost checks this host and its services once more, after the last turn.
func (a *Agent) verifyHost(ctx context.Context, t *executor.Task) error {
	if err := t.AwaitUnprepared(ctx); err != nil {
		return err
	}
	if _, _, err := a.monitor.ProbeAll(ctx); err != nil {
		return a.noteOnce(ctx, t.Upgrade, err)
	}
	if t.Upgrade.Member(a.Self.ID).Step == model.StepDone { // a skipped host may have a fault that the run has accepted
		faults, err := a.baselines.Unrepaired(ctx)
		if faults != "" {
			err = errors.New(faults + ": " + baseline.LossRemedy)
		}
		if err != nil {
			return a.noteOnce(ctx, t.Upgrade, err)
		}
	}
	t.SetVerified()
	return nil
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
