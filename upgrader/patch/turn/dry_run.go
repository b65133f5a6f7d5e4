package turn

import (
	"cmp"
	"context"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// planLimit is how long a host may take to refresh its lists for a dry run.
const planLimit = 3 * time.Minute

// PlanHosts asks the hosts of a run what they would do, and returns them in their expected order.
func (a *Agent) PlanHosts(ctx context.Context, p ledger.Picture, run *model.Upgrade) (plan model.HostPlan) {
	ctx, cancel := context.WithTimeout(ctx, planLimit)
	defer cancel()
	up := *run
	up.Members = slices.Clone(up.Members)
	plans, unanswered := a.askPlans(ctx, p, run, up.Members)
	if len(unanswered) == len(up.Members) || preflight.Refuse(unanswered) != nil {
		for i := range unanswered {
			unanswered[i].Severity, unanswered[i].Remedy = model.Hard, ""
		}
		return model.HostPlan{Findings: unanswered}
	}
	for id, one := range plans {
		one.Findings = append(one.Findings, a.successorFindings(ctx, p.Members, up, id, one)...)
	}
	found := append(unanswered, planFindings(p, run, up.Members, plans)...)
	found = append(found, a.unprovable(&up)...)
	now := a.monitor.SurveyAll(ctx, a.monitor.Concerned(p, &up))
	held := agent.MarkIgnored(agent.HeldUp(p, &up, now.Seen()), up.Options) // only now is it known who reboots
	plan.Findings = slices.Concat(found, held, leaderlessServices(now, &up), a.clientFindings(ctx, p, run, up.Members))
	var rounds map[string]int
	if up.Options.Beside() {
		now.Estate = p.Estate()
		rounds = rollout.Rounds(up, now)
		plan.Groups = groupsOf(&up, now)
	}
	round := func(row model.Progress) int { return cmp.Or(rounds[row.ID], math.MaxInt) }
	slices.SortStableFunc(up.Members, func(x, y model.Progress) int {
		return cmp.Or(cmp.Compare(round(x), round(y)), rollout.TurnOrder(&up, now, x, y))
	})
	for _, row := range up.Members {
		name := p.Members[row.ID].Name
		leads, found := affectedLeaders(name, plans[row.ID], now.Instances[row.ID])
		plan.Findings = append(plan.Findings, found...)
		plan.Hosts = append(plan.Hosts, model.PlannedHost{Name: name, HostWork: *row.Host, Leads: leads,
			First: slices.Contains(up.Options.First, row.ID), Round: rounds[row.ID], StopsEarly: plans[row.ID].StopsEarly})
	}
	return plan
}

// askPlans fills in each row's work and ranks. It returns the whole answers by member, and a finding for each missing one.
func (a *Agent) askPlans(ctx context.Context, p ledger.Picture, up *model.Upgrade,
	rows []model.Progress) (map[string]*hostPlan, []model.Finding) {
	errs := make([]error, len(rows))
	plans := map[string]*hostPlan{}
	var wg sync.WaitGroup
	for i, row := range rows {
		answer := &hostPlan{}
		plans[row.ID] = answer
		rows[i].Host = &answer.HostWork
		ranked := slices.ContainsFunc(p.Members[row.ID].Services, func(in model.Instance) bool { return agent.HasRank(in.Commands) })
		wg.Go(func() {
			errs[i] = a.Cluster.Call(ctx, row.ID, pathHostPlan, requestOf(up), answer)
			if errs[i] == nil && ranked {
				errs[i] = a.Cluster.Call(ctx, row.ID, pathRanks, struct{}{}, &rows[i].Ranks)
			}
		})
	}
	wg.Wait()
	var unanswered []model.Finding
	for i, err := range errs {
		if err == nil {
			continue
		}
		f := model.Finding{Name: patch.FindingPackages, Severity: model.Hard,
			Member: p.Members[rows[i].ID].Name, What: ledger.Brief(peer.Silence(err))}
		silentInUndo := !peer.IsAnswer(err) && up.Archive.Hosts.UndoOf != ""
		if silentInUndo || model.KindOf(err) == model.Refused && leavesBehind(up, rows[i].ID, true) {
			rows[i].Host.LeftBehind = true
			f.Severity, f.Remedy = model.Advice, "the run goes on with the other hosts, and then fails"
		}
		unanswered = append(unanswered, f)
	}
	return plans, unanswered
}

// planFindings returns the findings of each host's plan, and then those from a comparison of the plans.
func planFindings(p ledger.Picture, up *model.Upgrade, rows []model.Progress, plans map[string]*hostPlan) (found []model.Finding) {
	for _, row := range rows {
		for _, f := range agent.MarkIgnored(plans[row.ID].Findings, up.Options) {
			f.Member = p.Members[row.ID].Name
			found = append(found, f)
		}
	}
	if text := patch.Differences(rows, p.Members); text != "" {
		found = append(found, model.Finding{Name: patch.FindingPackages, Severity: model.Advice, What: text})
	}
	found = append(found, mixedUndo(plans, p.Members)...)
	if untried := patch.Untried(up.Options, rows); len(untried) > 0 {
		found = append(found, model.Finding{Name: patch.FindingPackages, Severity: model.Advice, What: patch.UntriedText(untried, len(untried))})
	}
	return append(found, stillBaking(p, up, rows)...)
}

// affectedLeaders returns the services whose leaders a host's plan interrupts, and a finding for each that cannot hand over.
func affectedLeaders(host string, plan *hostPlan, instances []model.Instance) (services []string, found []model.Finding) {
	for _, in := range instances {
		if !in.Leader || !slices.Contains(slices.Concat(plan.Restart, plan.Fronted), in.Service) {
			continue
		}
		services = append(services, in.Service)
		if !slices.Contains(in.Commands, string(manifest.HandOver)) {
			found = append(found, model.Finding{Name: service.FindingLeader, Severity: model.Advice, Member: host,
				What: in.Service + " leads there and has no hand-over command: its clients lose their connections, " +
					"and any failover is up to the service"})
		}
	}
	return services, found
}

// stillBaking names the packages that hosts would get while they bake in another run.
func stillBaking(p ledger.Picture, up *model.Upgrade, rows []model.Progress) (found []model.Finding) {
	for _, other := range p.Beside(up) {
		for _, row := range rows {
			held := other.Member(row.ID)
			obeysRule := FollowsProofs(up, row.ID)
			if !spec.Baking(other) || held == nil || held.Host == nil || obeysRule {
				continue
			}
			var names []string
			for _, one := range row.Host.Packages {
				if slices.ContainsFunc(held.Host.Packages, func(c model.PackageChange) bool { return c.Name == one.Name }) {
					names = append(names, one.Name)
				}
			}
			f := model.Finding{Name: patch.FindingPackages, Severity: model.Advice, Member: p.Members[row.ID].Name,
				What: "this patch does not wait for the bake of " + natural.List(names, patch.Few) + " in run " + target.Short(other.ID)}
			if held.Step == model.StepDone {
				f.Remedy = "that run gives its other hosts the earlier version only if it has had its whole bake: if it is bad, withhold it"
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
			for _, in := range g.Among(id, now.Instances[id]) {
				if slices.Contains(in.Commands, string(manifest.HandOver)) {
					hosts++
					led = led || in.Leader
				}
			}
		}
		if hosts > 1 && !led && slices.ContainsFunc(g.Hosts, up.Options.Selects) {
			found = append(found, model.Finding{Name: service.FindingLeader, Severity: model.Advice,
				What: "no instance of " + g.Name + " is its leader, so none hands over", Remedy: "if one should be, check the leader command"})
		}
	}
	return found
}
