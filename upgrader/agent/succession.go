package agent

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// succession says which instances of a cluster the others can follow, by their versions. It has no instances for a
// service whose versions do not matter.
type succession struct {
	members   map[string]model.Member
	host      string // the ID of the member that hands over
	recipe    string
	instances map[string]model.Instance // by member ID
}

// surveySuccession probes a host's cluster of a service. An instance that is down keeps its last known version.
func surveySuccession(ctx context.Context, mon *Monitor, members map[string]model.Member, host, service string) succession {
	own := members[host].Instance(service)
	if own == nil || !recipe.NeedsOldestLeader(own.Program) || !slices.Contains(own.Commands, string(manifest.HandOver)) {
		return succession{}
	}
	s := succession{members: members, host: host, recipe: own.Program, instances: PeersOf(members, host, service)}
	now := mon.SurveyEach(ctx, s.instances)
	for id, in := range s.instances {
		answer := now.ByMember[id]
		in.Healthy, in.Leader = answer.Healthy, answer.Leader
		if answer.Version != "" {
			in.Version = answer.Version
		}
		s.instances[id] = in
	}
	return s
}

// passTurn gives a host's instance the version that it has after its turn in a run.
func (s succession) passTurn(up *model.Upgrade, id string) {
	in, known := s.instances[id]
	if !known {
		return
	}
	turn := up.TurnOf(id)
	for _, row := range up.Members {
		switch {
		case row.ID != id || !rollout.Included(row):
		case row.Host != nil && in.Registered:
			for _, change := range row.Host.Packages {
				if recipe.SetsSeries(s.recipe, change.Name) {
					in.Version = change.To
				}
			}
		case row.Service != in.Service:
		case turn != nil && turn.Back:
			in.Version = row.From
		case kind.Of(up).HasPackage:
			in.Version = up.Archive.Build(in.Service).Version
		}
	}
	s.instances[id] = in
}

// objection names the instances that could not follow a candidate, or returns "".
func (s succession) objection(candidate string) string {
	describe := func(id string) string {
		return fmt.Sprintf("%s (%s)", s.members[id].Name, recipe.Series(s.recipe, s.instances[id].Version))
	}
	var older []string
	for id, in := range s.instances {
		if recipe.CannotFollow(s.recipe, in.Version, s.instances[candidate].Version) {
			older = append(older, describe(id))
		}
	}
	if len(older) == 0 {
		return ""
	}
	natural.Sort(older)
	return strings.Join(older, ", ") + " may be unable to load the data of " + describe(candidate)
}

// findings returns a finding if the host leads, and there is an objection to each healthy candidate.
func (s succession) findings() []model.Finding {
	var objections []string
	for id, in := range s.instances {
		if id != s.host && in.Healthy {
			objections = append(objections, s.objection(id))
		}
	}
	own := s.instances[s.host]
	if !own.Leader || len(objections) == 0 || slices.Contains(objections, "") {
		return nil
	}
	natural.Sort(objections)
	return []model.Finding{{Name: service.FindingSuccessor, Severity: model.Soft,
		What: own.Service + " has no successor that every instance can follow: " + strings.Join(objections, "; "),
		Remedy: "upgrade the older instances in this run or in a maintenance, add a replica of their series, or leave out " +
			s.members[s.host].Name}}
}

// SuccessorFindings returns a finding for each of some services that a host leads, and could not hand over in a run.
// A leader goes last, so the other hosts have their new versions by then.
func SuccessorFindings(ctx context.Context, mon *Monitor, members map[string]model.Member, up *model.Upgrade,
	host string, services ...string) (found []model.Finding) {
	for _, in := range members[host].Services {
		if !in.Leader || !slices.Contains(services, in.Service) {
			continue
		}
		s := surveySuccession(ctx, mon, members, host, in.Service)
		for id := range s.instances {
			s.passTurn(up, id)
		}
		found = append(found, s.findings()...)
	}
	return found
}

// mayStrand reports whether the task hands over even to a successor that some instance cannot follow. A maintenance does,
// since it is the way to upgrade the last instance by hand.
func (t *Task) mayStrand() bool { return !t.HasTurn(t.Upgrade) }

// succession returns this host's cluster of a service as it is once this turn has ended, and a failure if the service leads
// here and has no successor.
func (t *Task) succession(ctx context.Context, service string) (succession, error) {
	s := surveySuccession(ctx, t.Monitor, t.Members, t.Self.ID, service)
	if t.mayStrand() {
		return s, nil
	}
	s.passTurn(t.Upgrade, t.Self.ID)
	return s, step.FailureOf(strings.Join(Refusals(s.findings(), t.Upgrade.Options), "; "))
}

// DescribeStranded returns a warning for each of some services whose leader is too new for another instance.
func (t *Task) DescribeStranded(ctx context.Context, services []string) (warnings []string) {
	for _, service := range services {
		s := surveySuccession(ctx, t.Monitor, t.Members, t.Self.ID, service)
		for _, id := range slices.Sorted(maps.Keys(s.instances)) {
			if why := s.objection(id); why != "" && s.instances[id].Leader {
				warnings = append(warnings, fmt.Sprintf("%s on %s, which leads now: upgrade it to that series before it restarts, "+
					"or it may come back empty", service, why))
			}
		}
	}
	return warnings
}
