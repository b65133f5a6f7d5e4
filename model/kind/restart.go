package kind

import (
	"fmt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

// This file defines the kind of run that restarts a service without changing its files.

// ServiceRestart is a restart of a service.
var ServiceRestart = spec.Kind{
	ID: "service-restart", Level: 7,
	Marks:   func(a model.Archive) bool { return a.OfServices() && a.Restart },
	Traits:  spec.Traits{AnyProcessResumes: true, HasPasses: true},
	Answers: restartAnswers{ServiceAnswers{Basic: spec.Basic{Title: title}}},
	Phrases: phrases(),
}

func phrases() spec.Phrases {
	p := ServiceUpgrade.Phrases
	p.NoRollback = "a restart changes no files"
	return p
}

func title(a model.Archive) string { return "restart of " + a.Service }

type restartAnswers struct{ ServiceAnswers }

func (restartAnswers) Unit(up *model.Upgrade, row model.Progress, m model.Member) spec.Unit {
	return InstanceUnit(up, m.Instance(row.Service), row.Image)
}

// Reserves holds only in the soak, because the hosts never run two versions.
func (k restartAnswers) Reserves(up *model.Upgrade, host string) bool {
	return up.Phase == model.PhaseFinished && k.ServiceAnswers.Reserves(up, host)
}

func (k restartAnswers) Subject(a model.Archive, _, _ string) string { return k.Name(a) }

func (k restartAnswers) Turn(up *model.Upgrade, row model.Progress, host string) string {
	if row.Step == model.StepLeaving {
		return fmt.Sprintf("%s to restart on %s and be healthy, %s", row.Service, host, TimeoutText(up, row))
	}
	return k.ServiceAnswers.Turn(up, row, host)
}

func (restartAnswers) Finished(up *model.Upgrade, _ map[string]model.Member, but []string) string {
	return up.Archive.Service + " was restarted on " + spec.EveryHost(but)
}

func (restartAnswers) AddToReceipt(_ *model.Upgrade, r *model.Receipt) { r.Restart = true }
