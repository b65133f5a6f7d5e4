package kind

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/spec"
)

// The code in upgrade*.go defines the kind of run that upgrades adopted services.

// ServiceUpgrade is an upgrade of services.
var ServiceUpgrade = spec.Kind{
	ID: "service-upgrade", Level: 7,
	Marks:   func(a model.Archive) bool { return a.OfServices() && !a.Restart },
	Traits:  spec.Traits{HasPackage: true, CanRevert: true, AnyProcessResumes: true, HasPasses: true},
	Answers: ServiceAnswers{spec.Basic{Title: serviceTitle}},
	Phrases: spec.Phrases{
		Check: "the checks", OwnCheck: "its trial run", Checks: "all checks",
		Rollback:        "every host is reverted to its previous version, one at a time",
		AfterCompletion: "return to an earlier release with --to, or ship a later one",
		Choices: spec.Choices{
			Rollback: spec.Offer("theseus system upgrade rollback", "every host is reverted to its previous version"),
			Complete: spec.Offer("theseus system upgrade complete", "complete it now, which ends the chance of a plain rollback"),
			Stop:     Self.Choices.Stop,
			Discard:  spec.Offer("theseus system upgrade unstage", "delete this upgrade"),
		},
	},
}

func serviceTitle(a model.Archive) string {
	if a.Return {
		return "return to " + a.Title()
	}
	return UpgradeTitle(a)
}

// Ships reports whether an archive is a package of services.
func Ships(a model.Archive) bool { return OfArchive(a) == &ServiceUpgrade }

// ServiceAnswers are those of an upgrade of services. A restart shares most of them.
type ServiceAnswers struct{ spec.Basic }

func (ServiceAnswers) Unit(up *model.Upgrade, row model.Progress, m model.Member) spec.Unit {
	target := row.Image
	if b := up.Archive.Build(row.Service); b != nil {
		target = b.Image
	}
	return InstanceUnit(up, m.Instance(row.Service), target)
}

// InstanceUnit returns the spec.Unit for an instance that should run the image target. The instance is nil if its
// host has released the service.
func InstanceUnit(up *model.Upgrade, in *model.Instance, target string) spec.Unit {
	if in == nil {
		return spec.Unit{Target: target, Released: true}
	}
	u := spec.Unit{Version: in.Version, Image: in.Image, DebVersion: in.DebVersion, Target: target, Arrived: in.Image == target,
		Healthy: in.Healthy, Leader: in.Leader, Issues: in.Issues}
	if u.Arrived {
		u.Version = up.Archive.Version
	}
	return u
}

func (ServiceAnswers) Refuses(a model.Archive, members map[string]model.Member, option, value string) (why, remedy string) {
	if option == model.OptionMaxUnavailable {
		why = aboveManifests(a, members, value)
	}
	return why, "leave it out"
}

// aboveManifests explains why a value of the option maxUnavailable applies to no service, or returns "".
func aboveManifests(a model.Archive, members map[string]model.Member, value string) (why string) {
	for _, b := range a.Services {
		hosts := 0
		for _, m := range members {
			if m.Instance(b.Name) != nil {
				hosts++
			}
		}
		allowed := manifest.Unavailable(b.MaxUnavailable, hosts)
		if manifest.Unavailable(value, hosts) <= allowed {
			return ""
		}
		why = fmt.Sprintf("this option can only lower the manifest's limit, and the manifest of %s allows %d of %s to be down",
			b.Name, allowed, model.Counted(hosts, "host"))
	}
	return why
}

// Order puts unhealthy instances first, then the followers by rank, and the service's leader last. Within each
// of those groups, a rollback reverses the order of the turns.
func (ServiceAnswers) Order(up *model.Upgrade, s spec.Survey, a, b model.Progress) int {
	const unhealthy, follower, leader = 0, 1, 2
	role := func(id string) int {
		switch healthy, answered := s.Healthy[id]; {
		case answered && !healthy:
			return unhealthy
		case slices.Contains(s.Leaders, id):
			return leader
		}
		return follower
	}
	order := cmp.Compare(role(a.ID), role(b.ID))
	if up.Phase == model.PhaseReverting || up.Phase == model.PhaseFailed {
		order = cmp.Or(order, cmp.Compare(b.Claimed, a.Claimed))
	}
	if role(a.ID) == follower {
		order = cmp.Or(order, cmp.Compare(a.Ranks[a.Service], b.Ranks[b.Service]))
	}
	return order
}

func (ServiceAnswers) Work(a model.Archive) string { return "service " + a.Service }

// Reserves holds while the hosts run two versions, and in the soak, which would take a restart for a failure.
func (ServiceAnswers) Reserves(up *model.Upgrade, host string) bool {
	done := func(row model.Progress) bool { return row.Step == model.StepDone }
	mixed := up.Phase.Status() == "working" && up.Paused == nil && slices.ContainsFunc(up.Members, done)
	watches := mixed || up.Phase == model.PhaseFinished
	return watches && slices.ContainsFunc(up.Members, func(row model.Progress) bool { return row.ID == host })
}
