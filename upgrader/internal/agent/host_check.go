package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/theseusd/theseus/internal/estate/lease"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file has the parts of a patch or a reboot that stop no service: checks, plans and the final
// verification.

// doForHost returns the task function of an effect in a patch or a reboot, or nil.
func (a *Agent) doForHost(effect rollout.Effect) func(context.Context, *task) error {
	return map[rollout.Effect]func(context.Context, *task) error{
		rollout.Check:  a.checkHost,
		rollout.Verify: a.verifyHost,

		rollout.WatchFirst: a.watchFirst,
	}[effect]
}

// refusals returns the texts of the findings that a run with these options does not accept.
func refusals(found []model.Finding, o model.Options) []string {
	return preflight.Refusals(markIgnored(found, o))
}

func markIgnored(found []model.Finding, o model.Options) []model.Finding {
	found = slices.Clone(found)
	for i, f := range found {
		found[i].Ignored = f.Severity == model.Soft && slices.Contains(o.Ignore, f.Name)
	}
	return found
}

// hostFindings returns the obstacles on this host that do not depend on its updates.
func (a *Agent) hostFindings(ctx context.Context, order model.HostRun) ([]model.Finding, error) {
	found, err := a.System.Check(ctx, order)
	if err != nil || slices.ContainsFunc(found, func(f model.Finding) bool { return f.Severity == model.Hard }) {
		return found, err
	}
	faults, err := a.unrepaired(ctx)
	if faults != "" {
		found = append(found, model.Finding{Name: model.IgnoreUnhealthy, Severity: model.Soft, What: faults, Remedy: lossRemedy})
	}
	return found, err
}

// checkHost chooses and downloads this host's updates, and records its plan.
func (a *Agent) checkHost(ctx context.Context, t *task) error {
	up := t.Upgrade
	if rollout.Finished(*up.Member(a.Self.ID)) { // this host finished in an earlier run
		t.outcome = a.checked(up, nil, nil)
		return nil
	}
	found, err := a.hostFindings(ctx, *up.Archive.Hosts)
	findings := refusals(found, up.Options)
	var ranks map[string]int
	if err == nil && len(findings) == 0 {
		ranks, err = a.ranks(ctx, up.Archive)
	}
	if err == nil && len(findings) == 0 {
		findings, err = a.recordPlan(ctx, t.Picture)
	}
	if err = finalIfRefused(err); isFailure(err) {
		findings = append(findings, err.Error())
	} else if err != nil {
		return a.noteOnce(ctx, up, err)
	}
	t.outcome = a.checked(up, ranks, findings)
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
	failed, err := a.readSuspects()
	if err != nil {
		return nil, err
	}
	w := fsm.HostWorkAt(p.Cluster.Level, plan.HostWork)
	note := strings.Join(append([]string{a.Self.Name + ": plan: " + hostrun.Describe(w)}, hostrun.UndoNotes(w)...), "; ")
	return append(preflight.Refusals(failed.findings(p, a.Self.ID, w)), refusals(plan.Findings, up.Options)...),
		a.ledger.Propose(ctx, fsm.OpHostWork, fsm.HostWork{ID: up.ID, Run: up.Runs, Member: a.Self.ID, Work: w, Note: note})
}

// noteOnce writes to the transcript, once, why this host's checks are waiting. It returns that reason.
func (a *Agent) noteOnce(ctx context.Context, up *model.Upgrade, cause error) error {
	note := a.Self.Name + ": waits: " + ledger.Brief(cause)
	a.mu.Lock()
	noted := a.noted[up.RunID()] == note
	a.mu.Unlock()
	if !noted && a.ledger.Propose(ctx, fsm.OpUpgradeEvent, fsm.UpgradeEvent{ID: up.ID, Member: a.Self.ID, Note: note}) == nil {
		a.mu.Lock()
		defer a.mu.Unlock()
		a.noted[up.RunID()] = note
	}
	return cause
}

// verifyHost checks this host and its services once more, after the last turn.
func (a *Agent) verifyHost(ctx context.Context, t *task) error {
	if err := (worker{a, t}).awaitUnprepared(ctx); err != nil {
		return err
	}
	if _, _, err := (&outage{worker: worker{a, t}}).probeAll(ctx); err != nil {
		return a.noteOnce(ctx, t.Upgrade, err)
	}
	if t.Upgrade.Member(a.Self.ID).Step == model.StepDone { // a skipped host may have a fault that the run has accepted
		faults, err := a.unrepaired(ctx)
		if faults != "" {
			err = errors.New(faults + ": " + lossRemedy)
		}
		if err != nil {
			return a.noteOnce(ctx, t.Upgrade, err)
		}
	}
	t.outcome = rollout.Action{Op: fsm.OpUpgradeVerified, Body: fsm.UpgradeMember{ID: t.Upgrade.ID, Member: a.Self.ID, Note: a.Self.Name + ": verified"}}
	return nil
}

// pathHostCheck asks a member for the obstacles to a patch or a reboot on its host, and pathHostPlan for a dry run.
const (
	pathHostCheck = "/host/check"
	pathHostPlan  = "/host/plan"
)

func (a *Agent) answerHostCheck(ctx context.Context, in json.RawMessage) (any, error) {
	var order model.HostRun
	if err := json.Unmarshal(in, &order); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the request: %v", err)
	}
	return a.hostFindings(ctx, order)
}

func (a *Agent) answerHostPlan(ctx context.Context, in json.RawMessage) (any, error) {
	var order model.HostRun
	if err := json.Unmarshal(in, &order); err != nil {
		return nil, model.Problemf(model.Malformed, "decode the request: %v", err)
	}
	return a.plan(ctx, "", order)
}

// hostRunFindings is Findings for a patch or a reboot.
func (a *Agent) hostRunFindings(ctx context.Context, p ledger.Picture, o model.Options) (found []model.Finding) {
	up := *p.Upgrade
	up.Options = o
	rows := rollout.HostRows(&up, p.Members, o.Exclude, "")
	up.Members = rows
	if len(rows) == 0 {
		return []model.Finding{preflight.Hard(preflight.Options, "every host is left out", "exclude fewer hosts")}
	}
	rule := p.Estate().Rule(lease.Lease{Run: &up}, lease.Seen{})
	out := func(id string) bool { return o.Beside() && rule.Leased(id) } // such a host may well be unhealthy now
	members := maps.Clone(a.concerned(p, &up))
	maps.DeleteFunc(members, func(id string, _ model.Member) bool { return out(id) })
	now, each := a.surveyAll(ctx, members), make([][]model.Finding, len(rows))
	var wg sync.WaitGroup
	for i, row := range rows {
		if now.Answered[row.ID] {
			wg.Go(func() {
				each[i] = a.askHostCheck(ctx, p.Members[row.ID], *up.Archive.Hosts, among(now, p.Members, rule, o, row.ID))
			})
		}
	}
	wg.Wait()
	found = slices.Concat(each...)
	for _, m := range p.Without(o.Exclude...).Members {
		switch healthy, answered := now.Answered[m.ID]; {
		case out(m.ID), o.Beside() && up.Member(m.ID) == nil:
		case healthy:
			for _, in := range now.Instances[m.ID] {
				if !in.Healthy {
					found = append(found, model.Finding{Name: model.IgnoreUnhealthy, Severity: model.Soft, Member: m.Name,
						What: in.Service + " is not healthy: " + in.Reason, Remedy: "repair it (if this run fixes it, its host is handled first)"})
				}
			}
		case answered:
			found = append(found, model.Finding{Name: preflight.Unreachable, Severity: model.Hard, Member: m.Name, What: "theseusd is not ready: " + now.Reasons[m.ID]})
		case o.Await == 0:
			found = append(found, model.Finding{Name: preflight.Unreachable, Severity: model.Hard, Member: m.Name, What: "it does not answer",
				Remedy: "start it, leave it out with --exclude " + m.Name + ", or wait for it with --await 30m"})
		}
	}
	slices.SortStableFunc(found, func(x, y model.Finding) int { return natural.Compare(x.Member, y.Member) })
	found = append(found, a.silentInMaintenance(ctx, p, &up)...)
	var rivals []string
	for _, row := range rows {
		rivals = appendMissing(rivals, rollout.RivalLeaders(now, row.ID)...)
	}
	for _, text := range rivals {
		found = append(found, preflight.Hard(pass.FindingLeader, text, ""))
	}
	found = append(found, heldUp(p, &up, now.Seen())...)
	if p.Upgrade.Archive.Hosts.Reboot != model.RebootNever {
		now.Members = p.Members
		found = append(found, a.quorumFindings(now, rows, o)...)
	}
	return found
}

// among narrows a survey to the hosts that can hold one host up.
func among(now rollout.Observed, all map[string]model.Member, rule lease.Rule, o model.Options, id string) rollout.Observed {
	if o.Beside() {
		now.Members = ledger.Picture{Members: all}.Only(rule.Neighbours(id)).Members
	}
	return now
}

// askHostCheck returns the findings of one host. It runs safe-to-stop only if all instances are healthy,
// because otherwise its failure would repeat their findings.
func (a *Agent) askHostCheck(ctx context.Context, m model.Member, order model.HostRun, now rollout.Observed) (found []model.Finding) {
	if err := a.Cluster.Call(ctx, m.ID, pathHostCheck, order, &found); err != nil {
		found = []model.Finding{preflight.Hard(pass.FindingHelper, "its host could not be checked: "+ledger.Brief(peer.Silence(err)), "")}
	}
	if !slices.ContainsFunc(found, func(f model.Finding) bool { return f.Severity == model.Hard }) && rollout.HostObjection(now, model.Options{}, m.ID) == "" {
		for _, in := range m.Services {
			answer, err := a.askHost(ctx, m.ID, in.Timeout, probeQuestion{Service: in.Service, Spare: true, Within: commandLimit})
			if err == nil && answer.Needed != "" {
				found = append(found, model.Finding{Name: pass.FindingSafeToStop, Severity: model.Soft,
					What: in.Service + " cannot spare this instance now, so a turn that stops it would wait: " + answer.Needed, Remedy: "remove the cause"})
			}
		}
	}
	for i := range found {
		found[i].Member = m.Name
	}
	return found
}

// quorumFindings returns a finding if rebooting one voter would lose the quorum. A cluster with a single
// voter is exempt, because it cannot avoid that.
func (a *Agent) quorumFindings(now rollout.Observed, rows []model.Progress, o model.Options) []model.Finding {
	voters := a.Raft.Voters()
	i := slices.IndexFunc(rows, func(row model.Progress) bool { return slices.Contains(voters, row.ID) })
	if i < 0 || len(voters) == 1 {
		return nil
	}
	var lacking rollout.Lacking
	for _, id := range voters {
		if healthy, up := now.Answered[id]; !healthy && slices.Contains(o.Exclude, id) {
			lacking.Add(now.Members[id].Name, up)
		}
	}
	short := lacking.Missing(len(voters), now.Members[rows[i].ID].Name)
	if short == "" {
		return nil
	}
	return []model.Finding{{Name: preflight.Quorum, Severity: model.Soft, What: short,
		Remedy: cmp.Or(lacking.Help(), "add a third voter") + "; or accept with --ignore quorum that nothing can be written while a host reboots"}}
}
