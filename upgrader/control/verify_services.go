package control

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// VerifyServices probes the services that hosts have adopted.
type VerifyServices interface {
	// Inspect probes every instance of a service, and looks for local changes to its files. Both results are
	// keyed by member ID.
	Inspect(ctx context.Context, members map[string]model.Member, service string) (instances map[string]model.Instance, silent map[string]error)
	// Hazards returns the conditions that would prevent an instance's upgrade or restart.
	Hazards(ctx context.Context, members map[string]model.Member, service string) []model.Finding
	// Unmigrated asks the checks of a service's migrations on every host.
	Unmigrated(ctx context.Context, members map[string]model.Member, service string) []model.Finding
}

// verifyServices verifies the services with these names. p has their runs.
func (v *verification) verifyServices(ctx context.Context, p ledger.Picture, names []string) error {
	if len(names) == 0 || v.by.Services == nil {
		return nil
	}
	var past []model.Upgrade
	err := v.by.Records.View(func(view *fsm.View) (err error) {
		past, err = view.History()
		return err
	})
	if err != nil {
		return err
	}
	var leaders []lease.Placed
	for _, name := range names {
		instances, silent := v.by.Services.Inspect(ctx, v.Members, name)
		for id, err := range silent {
			v.addFinding(model.Finding{Name: model.FindingAnswers, Member: v.Members[id].Name, Service: name,
				What: fmt.Sprintf("%s could not be probed: %v", name, peer.Silence(err)), Remedy: "check that theseusd runs there"})
		}
		if v.by.Services != nil {
			answering := maps.Clone(v.Members)
			maps.DeleteFunc(answering, func(id string, _ model.Member) bool { return silent[id] != nil })
			hazards := v.by.Services.Hazards(ctx, v.Members, name)
			for _, f := range append(hazards, v.by.Services.Unmigrated(ctx, answering, name)...) {
				f.Service = name
				v.addFinding(f)
			}
		}
		v.verifyService(name, instances, p.OfService(name), past)
		leaders = append(leaders, v.leadersOf(name, instances)...)
	}
	v.verifyLeaders(leaders)
	return nil
}

func (v *verification) leadersOf(service string, instances map[string]model.Instance) (leaders []lease.Placed) {
	for _, id := range slices.Sorted(maps.Keys(instances)) {
		if instances[id].Leader {
			leaders = append(leaders, lease.Recorded(v.Members, id, service))
		}
	}
	return leaders
}

// verifyLeaders adds one finding for each cluster with several leaders.
func (v *verification) verifyLeaders(leaders []lease.Placed) {
	for _, leader := range leaders {
		var names []string
		for _, id := range lease.Rivals(leader.Instance, leaders) {
			names = append(names, v.Members[id].Name)
		}
		natural.Sort(names)
		what := cmp.Or(leader.Program, leader.Service) + " has more than one leader: " + strings.Join(names, ", ")
		if len(names) > 0 && !slices.ContainsFunc(v.report.Findings, func(f model.Finding) bool { return f.What == what }) {
			v.addFinding(model.Finding{Name: model.FindingLeader, Service: leader.Service, What: what, Remedy: rollout.RivalsRemedy})
		}
	}
}

// peersOf narrows the instances of a service to the cluster of one host.
func (v *verification) peersOf(own lease.Placed, all map[string]model.Instance) map[string]model.Instance {
	peers := maps.Clone(all)
	maps.DeleteFunc(peers, func(id string, _ model.Instance) bool {
		return !lease.SameCluster(own.Instance, lease.Recorded(v.Members, id, own.Service).Instance)
	})
	return peers
}

// expectedOf returns the version and image that these hosts of a service should run: those of their last finished
// upgrade. If no host runs that version, or the history no longer has that upgrade, it returns the package that
// most hosts run. If all hosts still run the files from their adoption, which may differ, it returns their
// lowest version and accepts any image.
func expectedOf(service string, instances map[string]model.Instance, current *model.Upgrade, past []model.Upgrade) model.VerifyService {
	want, all := model.VerifyService{Name: service, Hosts: []model.VerifyHost{}}, slices.Collect(maps.Values(instances))
	ids := slices.Collect(maps.Keys(instances))
	for _, u := range past {
		b := u.Archive.Build(service)
		if b == nil || !kind.Of(&u).HasPackage || u.Phase != model.PhaseFinished || !slices.ContainsFunc(ids, u.Options.Selects) {
			continue
		}
		if current != nil && current.ID == u.ID || slices.ContainsFunc(all, func(in model.Instance) bool { return in.Image == b.Image }) {
			want.Version, want.Image = b.Version, b.Image
			return want
		}
	}
	slices.SortFunc(all, func(a, b model.Instance) int { return cmp.Compare(a.Image, b.Image) })
	hosts := map[string]int{} // by image
	for _, in := range all {
		if hosts[in.Image]++; in.Packaged && hosts[in.Image] > hosts[want.Image] {
			want.Version, want.Image = in.Version, in.Image
		}
	}
	if want.Image != "" {
		return want
	}
	for _, in := range all {
		if want.Version == "" || manifest.Lower(in.Version, want.Version) {
			want.Version = in.Version
		}
	}
	return want
}

func (v *verification) verifyService(service string, instances map[string]model.Instance, current *model.Upgrade, past []model.Upgrade) {
	s := expectedOf(service, instances, current, past)
	for id, in := range instances {
		name := v.Members[id].Name
		peers := v.peersOf(lease.Recorded(v.Members, id, service), instances) // staging may be ahead of production
		for _, f := range instanceFindings(expectedOf(service, peers, current, past), in) {
			f.Member, f.Service = name, s.Name
			v.addFinding(f)
		}
		ok := !slices.ContainsFunc(v.report.Findings, func(f model.Finding) bool { return f.Member == name && f.Service == s.Name })
		s.Hosts = append(s.Hosts, model.VerifyHost{Name: name, OK: ok, Version: in.Version, DebVersion: in.DebVersion, Image: in.Image, Healthy: in.Healthy, Leader: in.Leader})
	}
	slices.SortFunc(s.Hosts, func(a, b model.VerifyHost) int { return natural.Compare(a.Name, b.Name) })
	v.report.Services = append(v.report.Services, s)
}

func instanceFindings(want model.VerifyService, in model.Instance) (found []model.Finding) {
	const remedy = "bring every host to one package with `theseus system upgrade FILE`"
	switch {
	case in.Registered: // the package manager decides its version
	case !manifest.SameVersion(in.Version, want.Version):
		found = append(found, model.Finding{Name: model.FindingVersion, What: "runs a different version of " + want.Name + " than expected",
			Measured: in.Version, Limit: want.Version, Remedy: remedy})
	case want.Image != "" && in.Image != want.Image:
		found = append(found, model.Finding{Name: model.FindingImage, What: "runs different files of " + want.Name + " " + in.Version + " than expected",
			Measured: in.Image, Limit: want.Image, Remedy: remedy})
	}
	if !in.Healthy {
		found = append(found, model.Finding{Name: model.FindingUnhealthy, What: want.Name + " is not healthy: " + in.Reason, Remedy: "look at the log of the service on that host"})
	}
	for _, issue := range in.Issues {
		found = append(found, model.Finding{Name: model.FindingDrift, What: want.Name + ": " + issue})
	}
	return found
}
