package service

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Findings probes every instance, and returns the obstacles and warnings for starting a run.
func (a *Agent) Findings(ctx context.Context, p ledger.Picture, run *model.Upgrade, o model.Options) (found []model.Finding) {
	up := *run
	up.Options.On, up.Options.More = o.On, o.More
	up.Options.Exclude = o.Exclude
	up.Members = rollout.ServiceRows(up.Archive, p.Members, &up, o.Exclude, "")
	if kind.Of(&up).HasPackage {
		up.Outage = outage.WithHolds(&up, p.Members, p.ServiceData.Outages) // as the start will
	}
	if len(up.Members) == 0 {
		return []model.Finding{preflight.Hard(preflight.Version, "no host has adopted "+up.Archive.Service,
			"run `theseus service adopt` on each host")}
	}
	members := p.Without(o.Exclude...).Members
	concerned := a.monitor.Concerned(p, &up)
	maps.DeleteFunc(members, func(id string, _ model.Member) bool { return !o.Selects(id) && concerned[id].ID == "" })
	each := make([][]model.Finding, len(up.Archive.Services))
	var all sync.WaitGroup
	var ofOutage []model.Finding
	var planned *model.Outage
	isPlanned := make(chan struct{}) // the simulator's clock would stand still during a wait for a mutex
	all.Go(func() {
		defer close(isPlanned)
		planned, ofOutage = a.outageFindings(ctx, p, &up, o)
	})
	for i, b := range up.Archive.Services {
		all.Go(func() {
			q := agent.ProbeQuestion{Service: b.Name, Image: b.Image, Drift: true, Inspect: true, Spare: service.HasCommand(&up, b.Name, manifest.SafeToStop),
				Within: agent.CommandLimit}
			now := a.monitor.Ask(ctx, members, q)
			<-isPlanned
			dropOnlyRolling(now, planned, b.Name)
			for _, row := range up.Members {
				if row.Service == b.Name {
					each[i] = append(each[i], hostFindings(&up, row, p.Members[row.ID], now, o)...)
				}
				if row.Service == b.Name && row.Step == model.StepWaiting {
					each[i] = append(each[i], agent.SuccessorFindings(ctx, a.monitor, p.Members, &up, row.ID, b.Name)...)
				}
			}
			each[i] = slices.Concat(each[i], serviceFindings(&up, b, p.Members, now), a.leaderless(ctx, &up, b, members, now),
				a.unadopted(ctx, b.Name, members, now), a.monitor.ClientFindings(ctx, p.Only(now.Healthy).Members, b.Name))
			each[i] = append(each[i], agent.HeldUp(p, &up, now.Seen(b.Name))...)
		})
	}
	all.Wait()
	found = append(slices.Concat(each...), a.unmet(ctx, p.Members, &up, o)...)
	found = slices.Concat(found, migrationFindings(p, &up), ofOutage)
	return slices.Compact(withoutOthersWork(found, p, &up))
}

// withoutOthersWork drops the findings that the turn of another run explains. The upgrade waits for that turn, and each of its
// own turns checks the same again.
func withoutOthersWork(found []model.Finding, p ledger.Picture, up *model.Upgrade) []model.Finding {
	if !p.Separate(up.Archive) {
		return found
	}
	for _, l := range p.Estate().Foreign(up) {
		if !p.InTurn(l.Host, up) {
			continue
		}
		found = slices.DeleteFunc(found, func(f model.Finding) bool {
			isOut := f.Member == p.Members[l.Host].Name && (f.Name == preflight.Unreachable || f.Name == model.IgnoreUnhealthy)
			return isOut || f.Name == service.FindingSafeToStop
		})
	}
	return found
}

// dropOnlyRolling drops the findings about units that a planned outage stops anyway. planned may be nil.
func dropOnlyRolling(now agent.ProbeAnswers, planned *model.Outage, service string) {
	for id, answer := range now.ByMember {
		if in := planned.Instance(id, service); in == nil || in.Spared {
			continue
		}
		answer.Findings = slices.DeleteFunc(answer.Findings, func(f model.Finding) bool {
			return slices.Contains(answer.OnlyRolling, f)
		})
		now.ByMember[id] = answer
	}
}

func hostFindings(up *model.Upgrade, row model.Progress, m model.Member, now agent.ProbeAnswers, o model.Options) (found []model.Finding) {
	add := func(name string, severity model.Severity, what, remedy string) {
		found = append(found, model.Finding{Name: name, Severity: severity, Member: m.Name, What: what, Remedy: remedy})
	}
	answer, answered := now.ByMember[m.ID]
	switch {
	case !rollout.Included(row):
		if !service.HasCommand(up, row.Service, manifest.SafeToStop) {
			add(preflight.Quorum, model.Soft,
				"it is left out, so "+row.Service+" may be down there while another host restarts, and the manifest has no safe-to-stop",
				"include it, or accept that with --ignore quorum")
		}
		return found
	case !answered && o.Await > 0:
		return nil
	case !answered && up.Outage.BarsRollback() && up.Outage.Instance(row.ID, row.Service) != nil:
		add(preflight.Unreachable, model.Hard, fmt.Sprintf("it does not answer (%v)", peer.Silence(now.Silent[m.ID])),
			"the outage needs it: start it; or if it is gone for good, run `theseus system ha remove "+m.Name+"`")
		return found
	case !answered:
		remedy := "start it; or leave it out with --exclude " + m.Name + ", then it is upgraded when it is back"
		if !up.Archive.Return {
			remedy += "; or start with --await 30m to wait for it"
		}
		add(preflight.Unreachable, model.Hard, fmt.Sprintf("it does not answer (%v)", peer.Silence(now.Silent[m.ID])), remedy)
		return found
	}
	for _, issue := range answer.Drift {
		add(service.FindingDrift, model.Hard, row.Service+": "+issue, "")
	}
	inOutage := up.Outage.BarsRollback() && up.Outage.Instance(row.ID, row.Service) != nil // the run starts it anew
	if !answer.Healthy && !inOutage {
		add(model.IgnoreUnhealthy, model.Soft, row.Service+" is not healthy: "+answer.Reason,
			"repair it (if this upgrade fixes it, unhealthy hosts are upgraded first)")
	}
	if why := service.Refusal(up.Archive, row.Service, m.Platform, answer.Instance); why != "" {
		add(preflight.Version, model.Hard, why, "")
		return found // the host would refuse any further request about that tree
	}
	for _, f := range answer.Findings {
		add(f.Name, f.Severity, row.Service+": "+f.What, f.Remedy)
	}
	if len(answer.Companions) > 0 {
		add(service.FindingUnit, model.Advice, companionText(row.Service, answer.Companions), "")
	}
	if answer.Needed != "" && now.AllHealthy() {
		add(service.FindingSafeToStop, model.Soft, row.Service+" cannot spare this instance now, so its turn would wait: "+answer.Needed,
			"remove the cause")
	}
	return found
}

func companionText(service string, units []string) string {
	return fmt.Sprintf("these units stop and start with %s: %s", service, strings.Join(units, ", "))
}

// Companions names the other units that the staged upgrade of services stops, for its plan.
func (a *Agent) Companions(p ledger.Picture, up *model.Upgrade) (lines []string) {
	ctx, cancel := context.WithTimeout(context.Background(), peer.Limit)
	defer cancel()
	for _, b := range up.Archive.Services {
		hosts := map[string][]string{} // by line
		for id, answer := range a.monitor.Ask(ctx, p.Members, agent.ProbeQuestion{Service: b.Name, Inspect: true}).ByMember {
			if len(answer.Companions) > 0 {
				line := companionText(b.Name, answer.Companions)
				hosts[line] = append(hosts[line], id)
			}
		}
		for _, line := range slices.Sorted(maps.Keys(hosts)) {
			slices.SortFunc(hosts[line], func(x, y string) int { return natural.Compare(p.Members[x].Name, p.Members[y].Name) })
			lines = append(lines, "on "+rollout.Names(hosts[line], p.Members)+" "+line)
		}
	}
	return lines
}

// leaderless detects that no instance leads, although the manifest has a leader command. This suggests that
// the command is wrong, in which case the real leader would be stopped without a hand-over.
func (a *Agent) leaderless(ctx context.Context, up *model.Upgrade, b model.ServiceBuild, members map[string]model.Member,
	now agent.ProbeAnswers) []model.Finding {
	for id := range now.ByMember {
		for _, in := range agent.PeersOf(members, id, b.Name) {
			if in.Leader && in.Service != b.Name {
				return nil
			}
		}
	}
	for range 3 { // an election takes a moment
		if len(now.Leaders) > 0 || len(now.ByMember) == 0 || !now.AllHealthy() {
			return nil
		}
		for _, answer := range now.ByMember {
			if !slices.Contains(answer.Commands, string(manifest.Leader)) {
				return nil
			}
		}
		if sleep.For(ctx, a.Poll) {
			now = a.monitor.Survey(ctx, members, b.Name)
		}
	}
	f := model.Finding{Name: service.FindingLeader, Severity: model.Advice, What: "no instance of " + b.Name + " that takes part is its leader",
		Remedy: "check that the leader command exits 0 on the leader"}
	handsOver := service.HasCommand(up, b.Name, manifest.HandOver) && len(now.ByMember) > 1
	if handsOver && !slices.ContainsFunc(up.Members, func(p model.Progress) bool { return !rollout.Included(p) }) {
		f.Severity = model.Soft
	}
	return []model.Finding{f}
}

func leaderFindings(up *model.Upgrade, name string, g lease.Group, members map[string]model.Member,
	now agent.ProbeAnswers) []model.Finding {
	var leaders []string
	for _, id := range now.Leaders {
		if g.Owns(id, name) || members[id].Instance(name).Cluster == "" {
			leaders = append(leaders, members[id].Name)
		}
	}
	natural.Sort(leaders)
	switch {
	case len(leaders) > 1:
		what := fmt.Sprintf("%s has more than one leader: %s", name, strings.Join(leaders, ", "))
		return []model.Finding{preflight.Hard(service.FindingLeader, what, rollout.RivalsRemedy)}
	case len(leaders) == 1 && !service.HasCommand(up, name, manifest.HandOver):
		return []model.Finding{{Name: service.FindingLeader, Severity: model.Advice, What: name + " leads on " + leaders[0] +
			", which goes last and has no hand-over command: its clients lose their connections, and any failover is up to the service"}}
	}
	return nil
}

func serviceFindings(up *model.Upgrade, b model.ServiceBuild, members map[string]model.Member,
	now agent.ProbeAnswers) (found []model.Finding) {
	for _, g := range lease.Clusters(members) {
		if g.Has(b.Name) {
			found = append(found, leaderFindings(up, b.Name, g, members, now)...)
		}
	}
	if text := rollout.PointText(up, b.Name); text != "" && up.NoReturn == nil {
		f := model.Finding{Name: preflight.Rollback, Severity: model.Advice, What: text + service.SoakText(up)}
		if !service.HasCommand(up, b.Name, manifest.Backup) {
			f.Remedy = "the manifest has no backup command, so take a backup before you start"
		}
		found = append(found, f)
	}
	if service.Finalizes(up, b.Name) {
		found = append(found, model.Finding{Name: preflight.Rollback, Severity: model.Advice, What: service.FinalizeText(up, b.Name)})
	}
	return found
}

// Spared returns the reasons why the services on a member's host cannot be stopped now, if any. It runs the
// manifest's safe-to-stop; without one, it requires all other instances to be healthy.
func (a *Agent) Spared(ctx context.Context, p ledger.Picture, m model.Member) (reasons []string) {
	ctx, cancel := context.WithTimeout(ctx, agent.QuestionLimit)
	defer cancel()
	for _, in := range m.Services {
		peers := agent.PeersOf(p.Members, m.ID, in.Service)
		now := a.monitor.AskEach(ctx, peers, func(id string) agent.ProbeQuestion {
			return agent.ProbeQuestion{Service: peers[id].Service, Spare: id == m.ID, Within: agent.CommandLimit}
		})
		own, answered := now.ByMember[m.ID]
		if answered && slices.Contains(in.Commands, string(manifest.SafeToStop)) {
			if own.Needed != "" {
				reasons = append(reasons, fmt.Sprintf("%s cannot spare %s now: %s", in.Service, m.Name, own.Needed))
			}
			continue
		}
		for _, id := range slices.Sorted(maps.Keys(peers)) {
			other := p.Members[id]
			if id == m.ID || now.Healthy[id] || answered && !own.Healthy {
				continue
			}
			why := cmp.Or(now.Reasons[id], "its member does not answer")
			reasons = append(reasons, fmt.Sprintf("%s cannot spare %s while it is not healthy on %s (%s): repair that first", in.Service, m.Name,
				other.Name, why))
		}
	}
	return reasons
}
