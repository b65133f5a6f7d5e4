package agent

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/host/hazard"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/lease"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// planLimit is how long a host may take to refresh its lists for a dry run.
const planLimit = 3 * time.Minute

// PlanHosts asks the hosts of the run in p what they would do, and returns them in their expected order.
func (a *Agent) PlanHosts(ctx context.Context, p ledger.Picture) (plan model.HostPlan) {
	ctx, cancel := context.WithTimeout(ctx, planLimit)
	defer cancel()
	rows := slices.Clone(p.Upgrade.Members)
	errs := make([]error, len(rows))
	plans := map[string]*hostPlan{}
	var wg sync.WaitGroup
	for i := range rows {
		answer := &hostPlan{}
		plans[rows[i].ID] = answer
		rows[i].Host = &answer.HostWork
		wg.Go(func() {
			errs[i] = a.Cluster.Call(ctx, rows[i].ID, pathHostPlan, *p.Upgrade.Archive.Hosts, answer)
			if errs[i] == nil && slices.ContainsFunc(p.Members[rows[i].ID].Services, func(in model.Instance) bool { return hasRank(in.Commands) }) {
				errs[i] = a.Cluster.Call(ctx, rows[i].ID, pathRanks, struct{}{}, &rows[i].Ranks)
			}
		})
	}
	wg.Wait()
	for i, err := range errs {
		if err != nil {
			plan.Findings = append(plan.Findings, model.Finding{Name: pass.FindingPackages, Severity: model.Hard, Member: p.Members[rows[i].ID].Name, What: ledger.Brief(peer.Silence(err))})
		}
	}
	if len(plan.Findings) > 0 {
		return plan
	}
	failed, err := a.readSuspects()
	if err != nil {
		return model.HostPlan{Findings: []model.Finding{preflight.Hard(pass.FindingPackages, "the history cannot be read: "+ledger.Brief(err), "")}}
	}
	for _, row := range rows {
		for _, f := range append(failed.findings(p, row.ID, *row.Host), markIgnored(plans[row.ID].Findings, p.Upgrade.Options)...) {
			f.Member = p.Members[row.ID].Name
			plan.Findings = append(plan.Findings, f)
		}
	}
	if text := hostrun.Differences(rows, p.Members); text != "" {
		plan.Findings = append(plan.Findings, model.Finding{Name: pass.FindingPackages, Severity: model.Advice, What: text})
	}
	plan.Findings = append(plan.Findings, mixedUndo(plans, p.Members)...)
	up := *p.Upgrade
	up.Members = rows
	if untried := hostrun.Untried(up.Options, rows); len(untried) > 0 {
		plan.Findings = append(plan.Findings, model.Finding{Name: pass.FindingPackages, Severity: model.Advice,
			What: hostrun.UntriedText(untried, len(untried))})
	}
	plan.Findings = append(plan.Findings, stillBaking(p, rows)...)
	now := a.surveyAll(ctx, a.concerned(p, &up))
	plan.Findings = append(plan.Findings, markIgnored(heldUp(p, &up, now.Seen()), up.Options)...) // only now is it known who reboots
	var rounds map[string]int
	if up.Options.Beside() {
		now.Estate = p.Estate()
		rounds = rollout.Rounds(up, now)
		plan.Groups = groupsOf(&up, now)
	}
	round := func(row model.Progress) int { return cmp.Or(rounds[row.ID], math.MaxInt) }
	plan.Findings = append(plan.Findings, leaderlessServices(now, &up)...)
	slices.SortStableFunc(rows, func(x, y model.Progress) int {
		return cmp.Or(cmp.Compare(round(x), round(y)), rollout.HostOrder(now, x.ID, y.ID), rollout.RankOrder(x, y))
	})
	for _, row := range rows {
		one := model.PlannedHost{Name: p.Members[row.ID].Name, HostWork: *row.Host,
			First: slices.Contains(up.Options.First, row.ID), Round: rounds[row.ID]}
		for _, in := range now.Instances[row.ID] {
			if !in.Leader || !slices.Contains(slices.Concat(one.Restart, plans[row.ID].Fronted), in.Service) {
				continue
			}
			if one.Leads = append(one.Leads, in.Service); !slices.Contains(in.Commands, string(manifest.HandOver)) {
				plan.Findings = append(plan.Findings, model.Finding{Name: pass.FindingLeader, Severity: model.Advice, Member: one.Name,
					What: in.Service + " leads there and has no hand-over command: its clients lose their connections, and any failover is up to the service"})
			}
		}
		plan.Hosts = append(plan.Hosts, one)
	}
	return plan
}

// stillBaking names the packages that hosts would get while they bake in another run.
func stillBaking(p ledger.Picture, rows []model.Progress) (found []model.Finding) {
	for _, other := range p.Others {
		for _, row := range rows {
			held := other.Member(row.ID)
			if !hostrun.Baking(other) || held == nil || held.Host == nil {
				continue
			}
			var names []string
			for _, one := range row.Host.Packages {
				if slices.ContainsFunc(held.Host.Packages, func(c model.PackageChange) bool { return c.Name == one.Name }) {
					names = append(names, one.Name)
				}
			}
			f := model.Finding{Name: pass.FindingPackages, Severity: model.Advice, Member: p.Members[row.ID].Name,
				What: "this patch does not wait for the bake of " + hazard.List(names, 10) + " in run " + other.ID}
			if held.Step == model.StepDone {
				f.Remedy = "that run still gives its other hosts the earlier version: if that is bad, `theseus run stop " + other.ID + "`"
			}
			if len(names) > 0 {
				found = append(found, f)
			}
		}
	}
	return found
}

// groupsOf returns the groups that have a host of a run.
func groupsOf(up *model.Upgrade, now rollout.Observed) (all []model.Group) {
	groups := now.Estate.Groups(up.Options.More[model.OptionApart])
	if up.Archive.Hosts.Reboot != model.RebootNever {
		groups = append(groups, lease.Voters(now.Voters))
	}
	for _, g := range groups {
		if slices.ContainsFunc(g.Hosts, func(id string) bool { return up.Member(id) != nil }) {
			all = append(all, g.Shown(now.Estate.Members))
		}
	}
	return all
}

// leaderlessServices names the services that could hand over, and have no leader. Their instances may be
// independent, or their leader command wrong.
func leaderlessServices(now rollout.Observed, up *model.Upgrade) (found []model.Finding) {
	for _, g := range lease.Clusters(now.Members) {
		hosts, led := 0, false
		for _, id := range g.Hosts {
			in := model.Member{Services: now.Instances[id]}.Instance(g.Service)
			if in != nil && slices.Contains(in.Commands, string(manifest.HandOver)) {
				hosts++
				led = led || in.Leader
			}
		}
		if hosts > 1 && !led && slices.ContainsFunc(g.Hosts, up.Options.Selects) {
			found = append(found, model.Finding{Name: pass.FindingLeader, Severity: model.Advice,
				What: "no instance of " + g.Name + " is its leader, so none hands over", Remedy: "if one should be, check the leader command"})
		}
	}
	return found
}
