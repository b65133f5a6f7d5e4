package report

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// ServiceCalls returns those Issues about the services' data that wait for a person.
func ServiceCalls(p ledger.Picture) (calls []string) {
	p = p.Whole()
	var idle []model.OwedMigration
	for _, o := range p.ServiceData.Owed {
		runs := func(a model.Attempt) bool { return a.Service == o.Service && a.Name == o.Name }
		if !slices.ContainsFunc(p.ServiceData.Attempts, runs) {
			idle = append(idle, o)
		}
	}
	p.ServiceData.Owed = idle // a silent attempt has a finding of its own
	for _, f := range serviceDataIssues(p) {
		calls = append(calls, f.String())
	}
	return calls
}
