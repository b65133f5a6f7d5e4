package agent

import (
	"errors"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/host/hazard"
	"github.com/theseusd/theseus/internal/service/deb"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// suspects holds, by member ID, the package versions that failed turns have installed on that host.
type suspects map[string][]model.PackageChange

// readSuspects collects the suspects from the history, which also has the patches that were unstaged.
func (a *Agent) readSuspects() (all suspects, err error) {
	err = a.Records.View(func(v *fsm.View) error {
		history, err := v.History()
		all = suspectsOf(history)
		return err
	})
	return all, err
}

// suspectsOf returns the package versions that failed turns have installed, except those that a later run has
// installed successfully. history has the newest run first.
func suspectsOf(history []model.Upgrade) suspects {
	all := suspects{}
	var proven []model.PackageChange
	for _, up := range history {
		var done []model.PackageChange
		for _, row := range up.Members {
			switch {
			case row.Host == nil || row.Host.After == (model.Boot{}) || row.Attempt == row.Before: // skip the row: its Packages were only planned, or were installed in an earlier run
			case row.Step == model.StepDone:
				done = append(done, row.Host.Packages...)
			case row.Step == model.StepFailed:
				for _, one := range row.Host.Packages {
					if !hasVersion(proven, one) {
						all[row.ID] = append(all[row.ID], one)
					}
				}
			}
		}
		proven = append(proven, done...)
	}
	return all
}

// checkLaterFailures returns an error if another run has failed with one of this host's updates since the checks of p's run.
func (a *Agent) checkLaterFailures(p ledger.Picture) error {
	work := p.Upgrade.Member(a.Self.ID).Host
	if work == nil || len(work.Packages) == 0 {
		return nil
	}
	return a.Records.View(func(v *fsm.View) error {
		later, err := v.EndedSince(p.Upgrade.Started)
		for _, up := range slices.Backward(p.Others) {
			if up.Ended == "" || up.Ended > p.Upgrade.Started {
				later = slices.Insert(later, 0, *up)
			}
		}
		if refused := preflight.Refusals(suspectsOf(later).findings(p, work.Packages)); len(refused) > 0 {
			return errors.New(refused[0])
		}
		return err
	})
}

func hasVersion(changes []model.PackageChange, one model.PackageChange) bool {
	return slices.ContainsFunc(changes, func(c model.PackageChange) bool { return c.Name == one.Name && c.To == one.To })
}

// findings returns a finding for each failed host if the run in p would install one of that host's suspects
// again.
//
// There is no finding if the changes may fix the fault: they include a later version of one suspect, and the
// failed host is still unhealthy. That host goes first, so it tests the fix together with the other suspects.
func (s suspects) findings(p ledger.Picture, changes []model.PackageChange) (found []model.Finding) {
	for _, id := range slices.Sorted(maps.Keys(s)) {
		var again []string
		later := false
		for _, one := range changes {
			if hasVersion(s[id], one) {
				again = append(again, one.Name+" "+one.To)
			} else if slices.ContainsFunc(s[id], func(c model.PackageChange) bool { return c.Name == one.Name && deb.Compare(one.To, c.To) > 0 }) {
				later = true
			}
		}
		failed, known := p.Members[id]
		goesFirst := p.Upgrade.Options.Selects(id) && !slices.Contains(p.Upgrade.Options.Exclude, id) &&
			slices.ContainsFunc(failed.Services, func(in model.Instance) bool { return !in.Healthy })
		if len(again) == 0 || later && goesFirst {
			continue
		}
		if !known {
			failed.Name = "a former member"
		}
		found = append(found, model.Finding{Name: pass.FindingFailedUpdate, Severity: model.Soft, Ignored: slices.Contains(p.Upgrade.Options.Ignore, pass.FindingFailedUpdate),
			What: "an earlier patch failed on " + failed.Name + " after it had installed " + hazard.List(again, 10) + ", which this patch would install too",
			Remedy: "find the cause with `theseus run list`; on every host, hold a bad package or name it under exclude in host.yaml, " +
				"or wait for a later version; accept harmless ones with --ignore " + pass.FindingFailedUpdate})
	}
	return found
}
