package agent

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// wholeHostFindings returns the findings that every run with the trait TakesHost has, and those of Kind.HostFindings.
func (e *Executor) wholeHostFindings(ctx context.Context, p ledger.Picture, run *model.Upgrade, o model.Options) (found []model.Finding) {
	up := *run
	up.Options = o
	rows := rollout.HostRows(&up, p.Members, o.Exclude, "")
	up.Members = rows
	if len(rows) == 0 {
		return []model.Finding{preflight.Hard(preflight.Options, "every host is left out", "exclude fewer hosts")}
	}
	rule := p.Estate().Rule(lease.Lease{Run: &up}, lease.Seen{})
	out := func(id string) bool { // such a host may well be unhealthy now
		l, leased := p.Estate().Of(id)
		return leased && (o.Beside() || p.Estate().IsSeparate(l.Run))
	}
	members := maps.Clone(e.Monitor.Concerned(p, &up))
	maps.DeleteFunc(members, func(id string, _ model.Member) bool { return out(id) })
	now, each := e.Monitor.SurveyAll(ctx, members), make([][]model.Finding, len(rows))
	var wg sync.WaitGroup
	for i, row := range rows {
		if now.Answered[row.ID] {
			wg.Go(func() {
				each[i] = e.KindOf(&up).HostFindings(ctx, &up, p.Members[row.ID], among(now, p.Members, rule, o, row.ID))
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
	found = append(found, e.silentInMaintenance(ctx, p, &up)...)
	var rivals []string
	for _, row := range rows {
		rivals = local.AppendMissing(rivals, rollout.RivalLeaders(now, row.ID)...)
	}
	for _, text := range rivals {
		found = append(found, preflight.Hard(service.FindingLeader, text, ""))
	}
	found = append(found, HeldUp(p, &up, now.Seen())...)
	if kind.Of(&up).MayReboot(up.Archive) {
		now.Members = p.Members
		found = append(found, e.quorumFindings(now, rows, o)...)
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

// quorumFindings returns a finding if rebooting one voter would lose the quorum. A cluster with a single
// voter is exempt, because it cannot avoid that.
func (e *Executor) quorumFindings(now rollout.Observed, rows []model.Progress, o model.Options) []model.Finding {
	voters := e.Cluster.Voters()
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
func (e *Executor) silentInMaintenance(ctx context.Context, p ledger.Picture, up *model.Upgrade) (found []model.Finding) {
	asked := map[string]bool{}
	for _, m := range p.Maintenances {
		asked[m.Member] = up.Member(m.Member) != nil && up.Options.Await == 0
	}
	ready, _ := e.Monitor.AskMembers(ctx, p.Only(asked).Members)
	for _, m := range p.Maintenances {
		if name := p.Members[m.Member].Name; asked[m.Member] && !ready[m.Member] {
			found = append(found, model.Finding{Name: preflight.Unreachable, Severity: model.Hard, Member: name,
				What: "it is in maintenance, and does not answer", Remedy: "leave it out with --exclude " + name})
		}
	}
	return found
}
