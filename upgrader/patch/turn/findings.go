package turn

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file has the findings of a patch or a reboot. Add one about a host to ownFindings, and one about its updates to
// workFindings. Read the host through host.System, which tests can replace.

// ownFindings returns the obstacles on this host that do not depend on its updates.
func (a *Agent) ownFindings(ctx context.Context, order model.HostRun) ([]model.Finding, error) {
	found, err := a.System.Check(ctx, order)
	if err != nil || slices.ContainsFunc(found, isHard) {
		return found, err
	}
	faults, err := a.baselines.Unrepaired(ctx)
	if faults != "" {
		found = append(found, model.Finding{Name: model.IgnoreUnhealthy, Severity: model.Soft, What: faults, Remedy: LossRemedy})
	}
	return found, err
}

// pathHostCheck asks a member for the obstacles to a patch or a reboot on its host, and pathHostPlan for a dry run.
const (
	pathHostCheck = "/host/check"
	pathHostPlan  = "/host/plan"
)

// HostFindings implements agent.Kind. It runs safe-to-stop only if all instances are healthy,
// because otherwise its failure would repeat their findings.
func (a *Agent) HostFindings(ctx context.Context, up *model.Upgrade, m model.Member, now rollout.Observed) (found []model.Finding) {
	if err := a.Cluster.Call(ctx, m.ID, pathHostCheck, *up.Archive.Hosts, &found); err != nil {
		found = []model.Finding{preflight.Hard(service.FindingHelper, "its host could not be checked: "+ledger.Brief(peer.Silence(err)), "")}
	}
	if !slices.ContainsFunc(found, isHard) && rollout.HostObjection(now, model.Options{}, m.ID) == "" {
		found = append(found, a.spareFindings(ctx, m)...)
	}
	if !up.Archive.Hosts.Patch { // the versions of a patch are known only from its plan
		for _, in := range m.Services {
			found = append(found, agent.SuccessorFindings(ctx, a.monitor, now.Members, up, m.ID, in.Service)...)
		}
	}
	for i := range found {
		found[i].Member = m.Name
	}
	return found
}

// spareFindings runs safe-to-stop for all instances of a host at once.
func (a *Agent) spareFindings(ctx context.Context, m model.Member) []model.Finding {
	each := make([][]model.Finding, len(m.Services))
	var wg sync.WaitGroup
	for i, in := range m.Services {
		wg.Go(func() {
			q := agent.ProbeQuestion{Service: in.Service, Spare: true, Within: agent.CommandLimit}
			answer, err := a.monitor.AskHost(ctx, m.ID, in.Timeout, q)
			if err == nil && answer.Needed != "" {
				each[i] = []model.Finding{{Name: service.FindingSafeToStop, Severity: model.Soft,
					What:   in.Service + " cannot spare this instance now, so a turn that stops it would wait: " + answer.Needed,
					Remedy: "remove the cause"}}
			}
		})
	}
	wg.Wait()
	return slices.Concat(each...)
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
			found = append(found, a.ageFindings(ctx, s)...)
		}
	}
	more, err := a.checkFindings(ctx, w.Restart)
	found = append(found, more...)
	if err == nil && w.Reboot && order.Reboot != model.RebootAlways { // otherwise ownFindings has them
		more, err = a.bootFindings(ctx)
		found = append(found, more...)
	}
	return found, err
}

// successorFindings returns the findings about the services that a host hands over in a patch.
func (a *Agent) successorFindings(ctx context.Context, members map[string]model.Member, up model.Upgrade, id string,
	plan *hostPlan) []model.Finding {
	if !up.Archive.Hosts.Patch {
		return nil
	}
	up.Members = slices.Clone(up.Members)
	up.Member(id).Host = &plan.HostWork
	return agent.SuccessorFindings(ctx, a.monitor, members, &up, id, slices.Concat(plan.Restart, plan.Fronted)...)
}

// seriesFindings returns a finding if an update takes a service to another release series.
func seriesFindings(s host.Service, changes []model.PackageChange) []model.Finding {
	for _, one := range changes {
		from, to := recipe.Series(s.Recipe, one.From), recipe.Series(s.Recipe, one.To)
		if recipe.SetsSeries(s.Recipe, one.Name) && one.From != "" && from != to {
			return []model.Finding{{Name: patch.FindingSeries, Severity: model.Soft,
				What: fmt.Sprintf("the update of %s takes %s from series %s to %s, which may change its data for good", one.Name, s.Name, from, to),
				Remedy: "meet the conditions for that step in its upgrade notes and in recipes.md, which a patch does not check; " +
					"or list the package under \"exclude\" in " + system.ConfigFile}}
		}
	}
	return nil
}

// ageFindings warns of a service that is older than its recipe. Its check command refuses the steps that cannot work.
func (a *Agent) ageFindings(ctx context.Context, s host.Service) []model.Finding {
	if s.Recipe == "" {
		return nil
	}
	probe, _ := a.Host.Probe(ctx, s.Name) // the checks of the run report a service that does not answer
	tooOld := recipe.TooOld(s.Recipe, probe.Version)
	if tooOld == "" {
		return nil
	}
	return []model.Finding{{Name: patch.FindingCheck, Severity: model.Advice, What: s.Name + " may fail its turn: " + tooOld,
		Remedy: "upgrade it"}}
}

// checkFindings runs the check command of services that are about to stop. An unhealthy instance may fail it.
func (a *Agent) checkFindings(ctx context.Context, services []string) (found []model.Finding, err error) {
	for _, service := range services {
		err := a.monitor.UnlessUnhealthy(ctx, service, a.RunCurrent(ctx, service, manifest.Check))
		if step.Retryable(err) {
			return nil, err
		}
		if err != nil {
			found = append(found, model.Finding{Name: patch.FindingCheck, Severity: model.Soft,
				What: service + " is not ready for a restart: " + err.Error(), Remedy: "remove the cause"})
		}
	}
	return found, nil
}

// bootFindings returns the reasons why this host would not come back whole from a reboot now.
func (a *Agent) bootFindings(ctx context.Context) ([]model.Finding, error) {
	found, err := a.System.Check(ctx, model.HostRun{Reboot: model.RebootAlways})
	names := []string{patch.FindingBoot, patch.FindingInitrd, patch.FindingMounts, patch.FindingPackages}
	return slices.DeleteFunc(found, func(f model.Finding) bool { return !slices.Contains(names, f.Name) }), err
}

func isHard(f model.Finding) bool { return f.Severity == model.Hard }
