package control

import (
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

// This file narrows a verification to the package that its request names.

// meantServices returns the adopted and registered services, sorted. If name is that of a package, it returns only that one's.
func (v *Verifier) meantServices(p ledger.Picture, name string) ([]string, error) {
	var all []model.Instance
	for _, m := range p.Members {
		all = append(all, m.Services...)
	}
	pkg, _, _ := strings.Cut(name, "@")
	if pkg == target.Own {
		return nil, nil
	}
	if target.IsPackage(name) {
		releases, err := fsm.Find(v.Records, (*fsm.View).ServiceReleases, pkg)
		if err != nil {
			return nil, err
		}
		all = lists.Without(all, func(in model.Instance) bool {
			isPart := len(releases) > 0 && releases[0].Archive.Build(in.Service) != nil
			return in.Service != pkg && !isPart
		})
		if len(all) == 0 {
			return nil, model.Problemf(model.NotFound, "no host has a service %q: give a name from `theseus service list`", pkg)
		}
		if err := checkRunning(v.Records, p, name, all); err != nil {
			return nil, err
		}
	}
	var names []string
	for _, in := range all {
		names = append(names, in.Service)
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}

// refuseInProgress refuses a verification beside a run that is at work on the members, or on one of the services.
func refuseInProgress(p ledger.Picture, services []string) error {
	for _, up := range p.Runs {
		counts := up == p.Default()
		if p.Separate(up.Archive) {
			counts = slices.ContainsFunc(services, func(name string) bool { return up.Archive.Build(name) != nil })
		}
		if !counts || up.Status() != "working" || spec.Baking(up) {
			continue
		}
		hint := report.Hint(up)
		if p.Separate(up.Archive) && len(services) > len(up.Archive.Services) {
			hint += "; `theseus system upgrade verify NAME` checks another package meanwhile"
		}
		return model.Problemf(model.Conflict, "%s is in progress, and verifies every member itself: %s", kind.Of(up).Name(up.Archive), hint)
	}
	return nil
}

// onlyServices returns a picture without the instances and the migrations of other services.
func onlyServices(p ledger.Picture, services []string) ledger.Picture {
	isOther := func(service string) bool { return !slices.Contains(services, service) }
	p.Members = maps.Clone(p.Members)
	for id, m := range p.Members {
		m.Services = lists.Without(m.Services, func(in model.Instance) bool { return isOther(in.Service) })
		p.Members[id] = m
	}
	d := &p.ServiceData
	d.Attempts = lists.Without(d.Attempts, func(a model.Attempt) bool { return isOther(a.Service) })
	d.Owed = lists.Without(d.Owed, func(m model.OwedMigration) bool { return isOther(m.Service) })
	d.Outages = lists.Without(d.Outages, func(o model.Outage) bool { return len(o.Instances) > 0 && isOther(o.Instances[0].Service) })
	return p
}
