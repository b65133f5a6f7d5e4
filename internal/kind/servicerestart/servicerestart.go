// Package servicerestart defines the kind of run that restarts a service without changing its files.
package servicerestart

import (
	"github.com/theseusd/theseus/internal/kind/serviceupgrade"
	"github.com/theseusd/theseus/internal/kind/spec"
	"github.com/theseusd/theseus/model"
)

// Kind is a restart of a service.
var Kind = spec.Kind{
	ID: "service-restart", Level: 7,
	Traits: spec.Traits{AnyProcessResumes: true, HasPasses: true},
	Unit: func(up *model.Upgrade, row model.Progress, m model.Member) spec.Unit {
		return serviceupgrade.Instance(up, m.Instance(row.Service), row.Image)
	},
	Words: words(),
}

func words() spec.Words {
	w := serviceupgrade.Kind.Words
	w.Name = name
	w.Subject = func(a model.Archive, _, _ string) string { return name(a) }
	w.Finished = func(up *model.Upgrade, _ map[string]model.Member, but []string) string {
		return up.Archive.Service + " was restarted on " + serviceupgrade.EveryHost(but)
	}
	w.NoRollback = "a restart changes no files"
	return w
}

func name(a model.Archive) string { return "the restart of " + a.Service }
