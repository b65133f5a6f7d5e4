package service

import (
	"context"
	"maps"
	"slices"
	"sync"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/peer"
)

// List returns every adopted service of the cluster, by name, with the last probe of each host. Instances on
// an unreachable member are never reported as healthy.
func (a *Agent) List(ctx context.Context) ([]model.Service, error) {
	p, err := a.Look()
	if err != nil {
		return nil, err
	}
	maps.DeleteFunc(p.Members, func(_ string, m model.Member) bool { return len(m.Services) == 0 })
	clusters := lease.Clusters(p.Members)
	hosts := map[string][]model.ServiceMember{}
	var mu sync.Mutex // guards hosts
	peer.Everyone(ctx, p.Members, func(short context.Context, m model.Member) []string {
		now, err := a.monitor.AskList(short, m.ID)
		var faults map[string]string
		if err == nil {
			faults = a.monitor.ClientFaults(ctx, m)
		}
		mu.Lock()
		defer mu.Unlock()
		for _, in := range m.Services {
			one := describe(m, in)
			switch fresh := (model.Member{Services: now}).Instance(in.Service); {
			case err != nil:
				one.Offline, one.Reason = true, "its member does not answer"
			case fresh == nil:
				one.Reason = "it has not been probed since its member started"
			default:
				one = describe(m, *fresh)
				one.Healthy, one.Leader, one.Reason = fresh.Healthy, fresh.Leader, fresh.Reason
				one.ClientFault = faults[in.Service]
				one.OwnTestFault = faults[manifest.OwnTest]
			}
			one.InMaintenance = p.MaintenanceOf(m.ID) != nil
			one.Cluster = in.Cluster
			if i := slices.IndexFunc(clusters, func(g lease.Group) bool { return g.Cluster != "" && g.Owns(m.ID, in.Service) }); i >= 0 {
				one.Group = clusters[i].Name
			}
			for _, prep := range p.Preparations {
				if prep.Service == in.Service && prep.Stuck() && prep.Member == m.ID {
					one.Issues = append(slices.Clone(one.Issues), prep.Issue(m.Name))
				}
			}
			hosts[in.Service] = append(hosts[in.Service], one)
		}
		return nil
	})
	all := []model.Service{}
	for _, name := range slices.Sorted(maps.Keys(hosts)) {
		s := model.Service{Name: name, Members: hosts[name]}
		slices.SortFunc(s.Members, func(x, y model.ServiceMember) int { return natural.Compare(x.Name, y.Name) })
		for _, m := range s.Members {
			if s.Version == "" || manifest.Lower(m.Version, s.Version) {
				s.Version = m.Version
			}
		}
		releases, err := fsm.Find(a.Records, (*fsm.View).ServiceReleases, name)
		if err != nil {
			return nil, err
		}
		s.Earlier = service.EarlierReleases(releases, p.Members)
		all = append(all, s)
	}
	return all, nil
}

// ClientNotes returns the steps of a client that cannot be tried at the instances of a service, by member name.
func (a *Agent) ClientNotes(ctx context.Context, service string) (map[string][]string, error) {
	p, err := a.Look()
	if err != nil {
		return nil, err
	}
	return a.monitor.ClientNotes(ctx, p.Members, service), nil
}

// describe returns an instance without its health.
func describe(m model.Member, in model.Instance) model.ServiceMember {
	return model.ServiceMember{Name: m.Name, Version: in.Version, DebVersion: in.DebVersion, Image: in.Image,
		Registered: in.Registered, Since: in.Since, Issues: in.Issues}
}
