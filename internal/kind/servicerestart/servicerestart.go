// Package servicerestart defines the kind of run that restarts a service without changing its files.
package servicerestart

import (
	"fmt"

	"github.com/theseusd/theseus/internal/kind/serviceupgrade"
	"github.com/theseusd/theseus/internal/kind/spec"
	"github.com/theseusd/theseus/model"
)

// Kind is a restart of a service.
var Kind = spec.Kind{
	ID: "service-restart", Level: 7,
	Marks:   func(a model.Archive) bool { return a.OfServices() && a.Restart },
	Traits:  spec.Traits{AnyProcessResumes: true, HasPasses: true},
	Answers: answers{serviceupgrade.Answers{Basic: spec.Basic{Title: title}}},
	Phrases: phrases(),
}

func phrases() spec.Phrases {
	p := serviceupgrade.Kind.Phrases
	p.NoRollback = "a restart changes no files"
	return p
}

func title(a model.Archive) string { return "restart of " + a.Service }

type answers struct{ serviceupgrade.Answers }

func (answers) Unit(up *model.Upgrade, row model.Progress, m model.Member) spec.Unit {
	return serviceupgrade.Instance(up, m.Instance(row.Service), row.Image)
}

// Reserves holds only in the soak, because the hosts never run two versions.
func (k answers) Reserves(up *model.Upgrade, host string) bool {
	return up.Phase == model.PhaseFinished && k.Answers.Reserves(up, host)
}

func (k answers) Subject(a model.Archive, _, _ string) string { return k.Name(a) }

func (k answers) Turn(up *model.Upgrade, row model.Progress, host string) string {
	if row.Step == model.StepLeaving {
		return fmt.Sprintf("%s to restart on %s and be healthy, %s", row.Service, host, serviceupgrade.Limit(up, row))
	}
	return k.Answers.Turn(up, row, host)
}

func (answers) Finished(up *model.Upgrade, _ map[string]model.Member, but []string) string {
	return up.Archive.Service + " was restarted on " + spec.EveryHost(but)
}

func (answers) AddToReceipt(_ *model.Upgrade, r *model.Receipt) { r.Restart = true }
