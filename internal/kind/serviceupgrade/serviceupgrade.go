// Package serviceupgrade defines the kind of run that upgrades adopted services.
package serviceupgrade

import (
	"fmt"
	"strings"

	"github.com/theseusd/theseus/internal/kind/self"
	"github.com/theseusd/theseus/internal/kind/spec"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// Kind is an upgrade of services.
var Kind = spec.Kind{
	ID: "service-upgrade", Level: 7,
	Traits: spec.Traits{HasPackage: true, CanRevert: true, AnyProcessResumes: true, HasPasses: true},
	Unit: func(up *model.Upgrade, row model.Progress, m model.Member) spec.Unit {
		target := row.Image
		if b := up.Archive.Build(row.Service); b != nil {
			target = b.Image
		}
		return Instance(up, m.Instance(row.Service), target)
	},
	Words: spec.Words{
		Name: self.Kind.Name,
		Subject: func(a model.Archive, from, to string) string {
			return "the upgrade of " + a.Service + " from " + from + " to " + to
		},
		Change: func(a model.Archive, _, from, to string) string { return a.Service + " " + from + " -> " + to },
		Finished: func(up *model.Upgrade, _ map[string]model.Member, but []string) string {
			return EveryHost(but) + " runs " + up.Archive.Title()
		},
		Completed: func(a model.Archive, _ string) string { return a.Title() },
		Reverted: func(row model.Progress, host, from, to string) string {
			return row.Service + " on " + host + " was reverted from " + from + " to " + to
		},
		Step: step, Turn: turn,
		NextTurn:     func(*model.Upgrade) string { return "every instance to be healthy before the next one restarts" },
		Verification: func(_, limit string) string { return "a last health check on every host" + limit },
		Check:        "the checks", Checks: "all checks",
		Start: func(a model.Archive) string {
			return "every host checks " + a.Title() + " first, then the service restarts on one host at a time, its leader last"
		},
		Complete:        func(a model.Archive) string { return "the upgrade to " + a.Title() + " cannot be rolled back any more" },
		Rollback:        "every host is reverted to its previous version, one at a time",
		AfterCompletion: "stage a package of the same or a later version",
		Choices: spec.Choices{
			Rollback: "theseus system upgrade rollback: every host is reverted to its previous version",
			Complete: "theseus system upgrade complete: it cannot be rolled back any more",
			Stop:     self.Kind.Choices.Stop,
			Discard:  self.Kind.Choices.Discard,
		},
	},
}

// Instance returns the spec.Unit for an instance that should run the image target. The instance is nil if its
// host has released the service.
func Instance(up *model.Upgrade, in *model.Instance, target string) spec.Unit {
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

// EveryHost returns the phrase for all hosts except the given ones.
func EveryHost(but []string) string {
	if len(but) == 0 {
		return "every host"
	}
	return "every host but " + strings.Join(but, ", ")
}

func step(up *model.Upgrade, row model.Progress, u spec.Unit) string {
	switch row.Step {
	case model.StepWaiting:
		return "prepares to restart " + row.Service
	case model.StepReverting:
		return "prepares to revert " + row.Service
	case model.StepDraining:
		return "drains " + row.Service
	case model.StepLeaving:
		return "restarts " + row.Service + " on " + spec.TurnVersion(up, row)
	case model.StepProbation:
		return "runs " + row.Service + " " + model.VersionLabel(u.Version, u.DebVersion) + " on probation"
	}
	return "has claimed its turn"
}

func turn(up *model.Upgrade, row model.Progress, host string) string {
	// Show the manifest's timeout, because it ends a step long before the turn's deadline does.
	limit := func() string {
		return timetext.Span(up.Archive.Build(row.Service).Timeout) + " at most for each command"
	}
	switch row.Step {
	case model.StepProbation:
		return fmt.Sprintf("%s to stay healthy on %s for %s", row.Service, host, timetext.Span(up.Options.Probation))
	case model.StepDraining:
		return fmt.Sprintf("%s to be drained on %s, and to hand over if it leads, %s", row.Service, host, limit())
	case model.StepLeaving:
		if up.Archive.Restart {
			return fmt.Sprintf("%s to restart on %s and be healthy, %s", row.Service, host, limit())
		}
		return fmt.Sprintf("%s to stop on %s, and %s to start and be healthy, %s", row.Service, host, spec.TurnVersion(up, row), limit())
	}
	return fmt.Sprintf("%s to be ready to stop on %s", row.Service, host)
}
