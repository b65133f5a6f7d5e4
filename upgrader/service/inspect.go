package service

import (
	"context"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent"
)

// Inspect probes every instance of a service now, and looks for local changes to its files (drift). Both
// results are keyed by member ID.
func (a *Agent) Inspect(ctx context.Context, members map[string]model.Member,
	service string) (instances map[string]model.Instance, silent map[string]error) {
	now := a.monitor.Ask(ctx, members, agent.ProbeQuestion{Service: service, Drift: true})
	instances = map[string]model.Instance{}
	for id, answer := range now.ByMember {
		instances[id] = answer.Instance
	}
	return instances, now.Silent
}

// Hazards finds the units of a service that could not be stopped or started again, and the hosts that run the
// service without having adopted it.
func (a *Agent) Hazards(ctx context.Context, members map[string]model.Member, name string) (found []model.Finding) {
	now := a.monitor.Ask(ctx, members, agent.ProbeQuestion{Service: name, Inspect: true})
	for id, answer := range now.ByMember {
		for _, f := range answer.Findings {
			// Skip a version mismatch, which Inspect already reports.
			if f.Name == service.FindingUnit && f.Severity == model.Hard && f.What != answer.Mismatch {
				f.Member, f.What = members[id].Name, name+": "+f.What
				found = append(found, f)
			}
		}
	}
	silent := func(f model.Finding) bool { return f.Severity == model.Advice }
	return append(found, slices.DeleteFunc(a.unadopted(ctx, name, members, now), silent)...)
}
