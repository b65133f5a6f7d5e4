package agent

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// questionLimit is how long hosts may take to answer while an operator waits.
const questionLimit = 15 * time.Second

// The names of the findings that only services have.
const (
	findingDrift  = "drift"
	findingLeader = "leader"
)

// Findings returns what stands in the way of starting the upgrade of services in p, by a probe
// of every instance, and what the operator should know before.
func (a *Agent) Findings(ctx context.Context, p ledger.Picture, o model.Options) (found []model.Finding) {
	ctx, cancel := context.WithTimeout(ctx, questionLimit)
	defer cancel()
	up := *p.Upgrade
	up.Members = rollout.ServiceRows(up.Archive, p.Members, p.Upgrade, o.Exclude, "")
	if len(up.Members) == 0 {
		return []model.Finding{preflight.Hard(preflight.Version, "no host has adopted "+up.Archive.Service, "run `theseus service adopt` on each host")}
	}
	for _, b := range up.Archive.Services {
		now := a.ask(ctx, p.Without(o.Exclude...).Members, b.Name, func(string) probeQuestion { return probeQuestion{Service: b.Name, Drift: true} })
		for _, row := range up.Members {
			if row.Service == b.Name {
				found = append(found, hostFindings(&up, row, p.Members[row.ID], now, o)...)
			}
		}
		found = append(found, serviceFindings(&up, b, p.Members, now)...)
	}
	return slices.Compact(found)
}

func hostFindings(up *model.Upgrade, row model.Progress, m model.Member, now answers, o model.Options) (found []model.Finding) {
	add := func(name string, severity model.Severity, what, remedy string) {
		found = append(found, model.Finding{Name: name, Severity: severity, Member: m.Name, What: what, Remedy: remedy})
	}
	answer, answered := now.of[m.ID]
	switch {
	case !rollout.Included(row):
		if !pass.Has(up, row.Service, manifest.SafeToStop) {
			add(preflight.Quorum, model.Soft, "it is left out, so "+row.Service+" may be down there while another host restarts, and the manifest has no safe-to-stop",
				"include it, or accept that with --ignore quorum")
		}
		return found
	case !answered && o.Await > 0:
		return nil
	case !answered:
		add(preflight.Unreachable, model.Hard, fmt.Sprintf("it does not answer (%v)", peer.Silence(now.silent[m.ID])),
			fmt.Sprintf("start it; or leave it out with --exclude %s, then it is upgraded when it is back; or start with --await 30m to wait for it", m.Name))
		return found
	}
	for _, issue := range answer.Issues {
		if answer.Mismatch == "" || !strings.HasPrefix(issue, answer.Mismatch) { // which this upgrade's restart ends
			add(findingDrift, model.Hard, row.Service+": "+issue, "")
		}
	}
	if !answer.Healthy {
		add(model.IgnoreUnhealthy, model.Soft, row.Service+" is not healthy: "+answer.Reason, "repair it (if this upgrade is the cure, unhealthy hosts go first)")
	}
	if why := pass.Refusal(up.Archive, row.Service, m.Platform, answer.Instance); why != "" {
		add(preflight.Version, model.Hard, why, "")
	}
	return found
}

func serviceFindings(up *model.Upgrade, b model.ServiceBuild, members map[string]model.Member, now answers) (found []model.Finding) {
	var leaders []string
	for _, id := range now.Leaders {
		leaders = append(leaders, members[id].Name)
	}
	slices.Sort(leaders)
	switch {
	case len(leaders) > 1:
		found = append(found, preflight.Hard(findingLeader, fmt.Sprintf("%s has more than one leader: %s", b.Name, strings.Join(leaders, ", ")),
			"repair the service, or the manifest's command leader"))
	case len(leaders) == 1 && !pass.Has(up, b.Name, manifest.HandOver):
		found = append(found, model.Finding{Name: findingLeader, Severity: model.Advice,
			What: fmt.Sprintf("%s leads on %s, which goes last and has no command hand-over: its clients lose their connections, and any failover is up to the service", b.Name, leaders[0])})
	}
	if text := rollout.PointText(up, b.Name); text != "" && up.NoReturn == nil {
		f := model.Finding{Name: preflight.Rollback, Severity: model.Advice, What: text + "; the soak comes before that step"}
		if !pass.Has(up, b.Name, manifest.Backup) {
			f.Remedy = "the manifest has no command backup, so take a backup before you start"
		}
		found = append(found, f)
	}
	return found
}

// Spared returns why the services on a member's host cannot spare it now; nothing means that
// they can. It asks the manifest's safe-to-stop, and without one whether all others are healthy.
func (a *Agent) Spared(ctx context.Context, p ledger.Picture, m model.Member) (reasons []string) {
	ctx, cancel := context.WithTimeout(ctx, questionLimit)
	defer cancel()
	for _, in := range m.Services {
		now := a.ask(ctx, p.Members, in.Service, func(id string) probeQuestion { return probeQuestion{Service: in.Service, Spare: id == m.ID} })
		own, answered := now.of[m.ID]
		if answered && slices.Contains(in.Commands, string(manifest.SafeToStop)) {
			if own.Needed != "" {
				reasons = append(reasons, fmt.Sprintf("%s cannot spare %s now: %s", in.Service, m.Name, own.Needed))
			}
			continue
		}
		for _, id := range slices.Sorted(maps.Keys(p.Members)) {
			other := p.Members[id]
			if id == m.ID || other.Instance(in.Service) == nil || now.Healthy[id] || answered && !own.Healthy {
				continue
			}
			why := cmp.Or(now.Reasons[id], "its member does not answer")
			reasons = append(reasons, fmt.Sprintf("%s cannot spare %s while it is not healthy on %s (%s): repair that first", in.Service, m.Name, other.Name, why))
		}
	}
	return reasons
}
