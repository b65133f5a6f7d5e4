package patching

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/theseusd/theseus/internal/estate/lease"
	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/internal/service/recipes"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/internal/agent/executor"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/internal/agent/monitor"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/internal/hosts/baseline"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file has the findings of a patch or a reboot. Add one about a host to hostFindings, one about its updates to
// workFindings, and one about several hosts to Findings.

// hostFindings returns the obstacles on this host that do not depend on its updates.
func (a *Agent) hostFindings(ctx context.Context, order model.HostRun) ([]model.Finding, error) {
	found, err := a.System.Check(ctx, order)
	if err != nil || slices.ContainsFunc(found, isHard) {
		return found, err
	}
	faults, err := a.baselines.Unrepaired(ctx)
	if faults != "" {
		found = append(found, model.Finding{Name: model.IgnoreUnhealthy, Severity: model.Soft, What: faults, Remedy: baseline.LossRemedy})
	}
	return found, err
}

// pathHostCheck asks a member for the obstacles to a patch or a reboot on its host, and pathHostPlan for a dry run.
const (
	pathHostCheck = "/host/check"
	pathHostPlan  = "/host/plan"
)

// Findings implements executor.Kind.
func (a *Agent) Findings(ctx context.Context, p ledger.Picture, o model.Options) (found []model.Finding) {
	up := *p.Upgrade
	up.Options = o
	rows := rollout.HostRows(&up, p.Members, o.Exclude, "")
	up.Members = rows
	if len(rows) == 0 {
		return []model.Finding{preflight.Hard(preflight.Options, "every host is left out", "exclude fewer hosts")}
	}
	rule := p.Estate().Rule(lease.Lease{Run: &up}, lease.Seen{})
	out := func(id string) bool { return o.Beside() && rule.Leased(id) } // such a host may well be unhealthy now
	members := maps.Clone(a.monitor.Concerned(p, &up))
	maps.DeleteFunc(members, func(id string, _ model.Member) bool { return out(id) })
	now, each := a.monitor.SurveyAll(ctx, members), make([][]model.Finding, len(rows))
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
			found = append(found, model.Finding{Name: preflight.Unreachable, Severity: model.Hard, Member: m.Name,
				What: "theseusd is not ready: " + now.Reasons[m.ID]})
		case o.Await == 0:
			found = append(found, model.Finding{Name: preflight.Unreachable, Severity: model.Hard, Member: m.Name, What: "it does not answer",
				Remedy: "start it, leave it out with --exclude " + m.Name + ", or wait for it with --await 30m"})
		}
	}
	slices.SortStableFunc(found, func(x, y model.Finding) int { return natural.Compare(x.Member, y.Member) })
	found = append(found, a.silentInMaintenance(ctx, p, &up)...)
	var rivals []string
	for _, row := range rows {
		rivals = local.AppendMissing(rivals, rollout.RivalLeaders(now, row.ID)...)
	}
	for _, text := range rivals {
		found = append(found, preflight.Hard(pass.FindingLeader, text, ""))
	}
	found = append(found, executor.HeldUp(p, &up, now.Seen())...)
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
	if !slices.ContainsFunc(found, isHard) && rollout.HostObjection(now, model.Options{}, m.ID) == "" {
		for _, in := range m.Services {
			answer, err := a.monitor.AskHost(ctx, m.ID, in.Timeout, monitor.Question{Service: in.Service, Spare: true, Within: monitor.CommandLimit})
			if err == nil && answer.Needed != "" {
				found = append(found, model.Finding{Name: pass.FindingSafeToStop, Severity: model.Soft,
					What:   in.Service + " cannot spare this instance now, so a turn that stops it would wait: " + answer.Needed,
					Remedy: "remove the cause"})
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
		Remedy: cmp.Or(lacking.Help(), "add a third voter") +
			"; or accept with --ignore quorum that nothing can be written while a host reboots"}}
}

// silentInMaintenance returns a finding for each host of a new run that is in maintenance and does not answer. All others
// would wait for its checks.
func (a *Agent) silentInMaintenance(ctx context.Context, p ledger.Picture, up *model.Upgrade) (found []model.Finding) {
	asked := map[string]bool{}
	for _, m := range p.Maintenances() {
		asked[m.Member] = up.Member(m.Member) != nil && up.Options.Await == 0
	}
	ready, _ := a.monitor.AskMembers(ctx, p.Only(asked).Members)
	for _, m := range p.Maintenances() {
		if name := p.Members[m.Member].Name; asked[m.Member] && !ready[m.Member] {
			found = append(found, model.Finding{Name: preflight.Unreachable, Severity: model.Hard, Member: name,
				What: "it is in maintenance, and does not answer", Remedy: "leave it out with --exclude " + name})
		}
	}
	return found
}

// workFindings returns the obstacles to the work that is planned on this host.
func (a *Agent) workFindings(ctx context.Context, order model.HostRun, w model.HostWork, n host.Needs,
	services []host.Service) (found []model.Finding, err error) {
	if why := cmp.Or(n.Inhibited, n.Locked); why != "" && w.Reboot {
		found = append(found, model.Finding{Name: preflight.HeldUp, Severity: model.Advice, What: "its reboot would wait: " + why})
	}
	for _, s := range services {
		if slices.Contains(w.Restart, s.Name) {
			found = append(found, seriesFindings(s, w.Packages)...)
		}
	}
	more, err := a.checkFindings(ctx, w.Restart)
	found = append(found, more...)
	if err == nil && w.Reboot && order.Reboot != model.RebootAlways { // otherwise hostFindings has them
		more, err = a.bootFindings(ctx)
		found = append(found, more...)
	}
	return found, err
}

// seriesFindings returns a finding if an update takes a service to another release series.
func seriesFindings(s host.Service, changes []model.PackageChange) []model.Finding {
	for _, one := range changes {
		from, to := recipes.Series(s.Recipe, one.From), recipes.Series(s.Recipe, one.To)
		if recipes.SetsSeries(s.Recipe, one.Name) && one.From != "" && from != to {
			return []model.Finding{{Name: hostrun.FindingSeries, Severity: model.Soft,
				What: fmt.Sprintf("the update of %s takes %s from series %s to %s, which may change its data for good", one.Name, s.Name, from, to),
				Remedy: "meet the conditions for that step in its upgrade notes and in recipes.md, which a patch does not check; " +
					"or list the package under \"exclude\" in " + system.ConfigFile}}
		}
	}
	return nil
}

// checkFindings runs the check command of services that are about to stop. An unhealthy instance may fail it.
func (a *Agent) checkFindings(ctx context.Context, services []string) (found []model.Finding, err error) {
	for _, service := range services {
		err := a.monitor.UnlessUnhealthy(ctx, service, a.RunCurrent(ctx, service, manifest.Check))
		if step.Retryable(err) {
			return nil, err
		}
		if err != nil {
			found = append(found, model.Finding{Name: hostrun.FindingCheck, Severity: model.Soft,
				What: service + " is not ready for a restart: " + err.Error(), Remedy: "remove the cause"})
		}
	}
	return found, nil
}

// bootFindings returns the reasons why this host would not come back whole from a reboot now.
func (a *Agent) bootFindings(ctx context.Context) ([]model.Finding, error) {
	found, err := a.System.Check(ctx, model.HostRun{Reboot: model.RebootAlways})
	names := []string{hostrun.FindingBoot, hostrun.FindingInitrd, hostrun.FindingMounts, hostrun.FindingPackages}
	return slices.DeleteFunc(found, func(f model.Finding) bool { return !slices.Contains(names, f.Name) }), err
}

func isHard(f model.Finding) bool { return f.Severity == model.Hard }
