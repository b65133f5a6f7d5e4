package report

import (
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// ServiceCalls returns the problems of services that wait for a person.
func ServiceCalls(p ledger.Picture) (calls []string) {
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
	calls = append(calls, leftDownIssues(p)...)
	return calls
}

// leftDownIssues names the instances that an upgrade or a restart has left down. A run of hosts has a call for them.
func leftDownIssues(p ledger.Picture) (all []string) {
	for _, one := range p.LeftDown {
		if !one.OfHosts {
			all = append(all, fmt.Sprintf("%s: %s has not been healthy since the run %s failed there: repair it; see `theseus run show %[3]s`",
				p.Members[one.Member].Name, one.Service, target.Short(one.Run)))
		}
	}
	return all
}
