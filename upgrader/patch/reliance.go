package patch

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

// This file says in one line what a bake relies on. A bake passes every update that those checks do not see through.

// ScheduleReliance describes the bake of a schedule. It returns "" for one without first hosts.
func (s *Service) ScheduleReliance(ctx context.Context, schedule model.PatchSchedule) (string, error) {
	p, err := s.Look()
	if err != nil {
		return "", err
	}
	first, _ := label.Scheduled(schedule, p.Members, p.Labels)
	return s.reliance(ctx, p, first), nil
}

// RunReliance describes the bake of a run that can be approved.
func (s *Service) RunReliance(ctx context.Context, run string) (string, error) {
	var p ledger.Picture
	first, err := turn.ReadProofFacts(s.Records, time.Now(), func(f turn.ProofFacts) ([]string, error) {
		p = f.Picture
		up, err := approvable(p, run)
		if err != nil {
			return nil, err
		}
		return f.TermsOfRun(up).First, nil
	})
	if err != nil {
		return "", err
	}
	return s.reliance(ctx, p, first), nil
}

// reliance takes the IDs of the first hosts.
func (s *Service) reliance(ctx context.Context, p ledger.Picture, first []string) string {
	members := map[string]model.Member{}
	for _, id := range first {
		if m, isMember := p.Members[id]; isMember {
			members[id] = m
		}
	}
	if len(members) == 0 {
		return ""
	}
	answers := s.Agents.Tests(ctx, members)
	var b bakeBasis
	for _, m := range byName(members) {
		b.addHost(m, answers)
		for _, source := range p.Holds.Sources {
			if matches(p, source.On, m.ID) { // an alert on another host does not stop the bake
				b.alerts = local.AppendMissing(b.alerts, source.Name)
			}
		}
	}
	return b.String()
}

// bakeBasis holds what watches the first hosts, by name.
type bakeBasis struct {
	probes, logins    []string // services
	alerts            []string // sources
	tested, untested  []string // hosts with and without an own test
	failing           []string // hosts whose own test fails
	unread, unreached []string // hosts whose host.yaml is unknown, and those that did not answer
}

func (b *bakeBasis) addHost(m model.Member, answers map[string]turn.Tests) {
	for _, in := range m.Services {
		b.probes = local.AppendMissing(b.probes, in.Service)
	}
	tests, answered := answers[m.ID]
	b.logins = local.AppendMissing(b.logins, tests.Logins...)
	switch {
	case !answered:
		b.unreached = append(b.unreached, m.Name)
	case tests.OwnFails:
		b.failing = append(b.failing, m.Name)
	case tests.Own == model.NeedYes:
		b.tested = append(b.tested, m.Name)
	case tests.Own == model.NeedNo:
		b.untested = append(b.untested, m.Name)
	default:
		b.unread = append(b.unread, m.Name)
	}
}

func (b bakeBasis) String() string {
	list := func(names []string) string { return natural.List(natural.Sorted(slices.Clone(names)), namedInWarning) }
	var has, lacks []string
	sort := func(what string, names []string, isLacking bool) {
		if len(names) > 0 {
			has = append(has, what+" ("+list(names)+")")
		} else if isLacking {
			lacks = append(lacks, what)
		}
	}
	sort("probes", b.probes, true)
	sort("logins", b.logins, len(b.unreached) == 0)
	sort("an own test", b.tested, false)
	if len(b.untested) > 0 {
		lacks = append(lacks, "an own test (`healthy` in host.yaml on "+list(b.untested)+")")
	}
	sort("alerts", b.alerts, true)

	parts := []string{"the bake relies on " + strings.Join(has, ", ")}
	if len(has) == 0 {
		parts[0] = "the bake relies on what the hosts plainly show"
	}
	if len(lacks) > 0 {
		parts = append(parts, "it lacks "+strings.Join(lacks, ", "))
	}
	if len(b.failing) > 0 {
		parts = append(parts, "the own test fails on "+list(b.failing))
	}
	if len(b.unread) > 0 {
		parts = append(parts, "an own test is unknown on "+list(b.unread)+", where theseusd cannot read host.yaml")
	}
	if len(b.unreached) > 0 {
		parts = append(parts, "logins and an own test are unknown on "+list(b.unreached))
	}
	return strings.Join(parts, "; ")
}
