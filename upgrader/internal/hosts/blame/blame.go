// Package blame reads from the history which package versions have failed or were undone, and keeps later patches from
// installing them. It touches no host.
package blame

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/internal/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// Suspects holds, by member ID, the package versions that failed turns have installed on that host, or that were undone there.
type Suspects map[string][]suspectVersion

type suspectVersion struct {
	model.PackageChange
	run  string
	fate fate
}

type fate int

const (
	unresolved fate = iota
	undone          // its turn has failed, and the host was healthy again without it
	cleared         // the host was healthy again with it
	withdrawn       // an operator has undone it, for a fault that a turn may not notice
)

// Read collects the suspects from the history, which also has the patches that were unstaged.
func Read(records ledger.Records) (all Suspects, err error) {
	err = records.View(func(v *fsm.View) error {
		history, err := v.History()
		all = suspectsOf(history)
		return err
	})
	return all, err
}

// suspectsOf returns the package versions that failed turns have installed, except those that a later run has
// installed successfully. history has the newest run first.
func suspectsOf(history []model.Upgrade) Suspects {
	all := Suspects{}
	var proven []model.PackageChange
	for _, up := range history {
		var done []model.PackageChange
		for _, row := range up.Members {
			switch {
			// Skip the row: its Packages were only planned, or were installed in an earlier run.
			case row.Host == nil || row.Host.After == (model.Boot{}) || row.Attempt == row.Before:
			case isUndo(&up):
				for _, one := range row.Host.Packages {
					if bad := (model.PackageChange{Name: one.Name, To: one.From}); one.To != model.PackageRemoved && !hasVersion(proven, bad) {
						all[row.ID] = append(all[row.ID], suspectVersion{bad, up.ID, withdrawn})
					}
				}
			case row.Step == model.StepDone:
				done = append(done, row.Host.Packages...)
			case row.Step == model.StepFailed:
				for _, one := range row.Host.Packages {
					if f := fateOf(*row.Host, one); f != cleared && !hasVersion(proven, one) {
						all[row.ID] = append(all[row.ID], suspectVersion{one, up.ID, f})
					}
				}
			}
		}
		proven = append(proven, done...)
	}
	return all
}

func isUndo(up *model.Upgrade) bool { return up.Archive.Hosts != nil && up.Archive.Hosts.Undo }

func fateOf(w model.HostWork, one model.PackageChange) fate {
	switch {
	case hostrun.UndoResult(&w) != model.Undone:
		return unresolved
	case slices.Contains(w.Undo.Reverted, one.Name):
		return undone
	case w.Undo.FailedKernel == "":
		return cleared
	}
	return unresolved
}

// CheckLaterFailures returns an error if another run has failed with one of the updates of the host own since the checks of p's run.
func CheckLaterFailures(records ledger.Records, p ledger.Picture, own string) error {
	work := p.Upgrade.Member(own).Host
	if work == nil || len(work.Packages) == 0 {
		return nil
	}
	later, err := laterSuspects(records, p)
	if refused := preflight.Refusals(later.Findings(p, own, *work)); len(refused) > 0 {
		return errors.New(refused[0])
	}
	return err
}

// ErrWithdrawn is the failure of a bake whose update an operator has undone.
const ErrWithdrawn = step.Failure("was undone by `theseus host undo`")

// CheckNotUndone returns ErrWithdrawn if an operator has undone an update that a first host has tried for p's run.
func CheckNotUndone(records ledger.Records, p ledger.Picture, row model.Progress) error {
	later, err := laterSuspects(records, p)
	for _, one := range later[row.ID] {
		if one.fate == withdrawn && row.Host != nil && hasVersion(row.Host.Packages, one.PackageChange) {
			return fmt.Errorf("%s %s %w", one.Name, one.To, ErrWithdrawn)
		}
	}
	return err
}

// laterSuspects returns the suspects of the other runs that were open at the start of p's run, or have started since.
func laterSuspects(records ledger.Records, p ledger.Picture) (all Suspects, err error) {
	err = records.View(func(v *fsm.View) error {
		later, err := v.EndedSince(p.Upgrade.Started)
		for _, up := range slices.Backward(p.Others) {
			if up.Ended == "" || up.Ended > p.Upgrade.Started {
				later = slices.Insert(later, 0, *up)
			}
		}
		all = suspectsOf(later)
		return err
	})
	return all, err
}

func hasVersion(changes []model.PackageChange, one model.PackageChange) bool {
	return slices.ContainsFunc(changes, func(c model.PackageChange) bool { return c.Name == one.Name && c.To == one.To })
}

// Findings returns a finding for each failed host if the run in p would install one of that host's suspects again, as
// part of the work of the host with the ID own.
func (s Suspects) Findings(p ledger.Picture, own string, work model.HostWork) (found []model.Finding) {
	if isUndo(p.Upgrade) {
		return nil
	}
	named := map[string]bool{} // an operator undoes the same versions on many hosts
	for _, id := range slices.Sorted(maps.Keys(s)) {
		var again []string
		var run string
		what := "an earlier patch failed on "
		for _, one := range s[id] {
			if hasVersion(work.Packages, one.PackageChange) && !s.mayRetry(p, id, one, own, work) {
				again = local.AppendMissing(again, one.Name+" "+one.To)
				run = cmp.Or(run, one.run)
				if one.fate == withdrawn {
					what = "an earlier patch was undone on "
				}
			}
		}
		versions := strings.Join(again, ", ")
		if len(again) == 0 || named[versions] {
			continue
		}
		named[versions] = true
		found = append(found, model.Finding{Name: hostrun.FindingFailedUpdate, Severity: model.Soft,
			Ignored: slices.Contains(p.Upgrade.Options.Ignore, hostrun.FindingFailedUpdate),
			What: what + cmp.Or(p.Members[id].Name, "a former member") + " after it had installed " + natural.List(again, hostrun.Few) +
				", which this patch would install too",
			Remedy: "find the cause with `theseus run why " + target.Short(run) + "`; " +
				"keep a bad package out with `theseus host withhold`, " +
				"or wait for a later version; accept harmless ones with --ignore " + hostrun.FindingFailedUpdate})
	}
	return found
}

// mayRetry reports whether the host own may install a suspect of the host id, because a later version of another suspect may
// fix the fault. The attempt must cost little: the failed host is still unhealthy and goes first, or a failure is undone again.
func (s Suspects) mayRetry(p ledger.Picture, id string, one suspectVersion, own string, work model.HostWork) bool {
	newest := map[string]string{}
	for _, other := range s[id] {
		if newest[other.Name] == "" || deb.Compare(other.To, newest[other.Name]) > 0 {
			newest[other.Name] = other.To
		}
	}
	shared := slices.DeleteFunc(slices.Clone(work.Packages), func(c model.PackageChange) bool { return newest[c.Name] == "" })
	later := slices.ContainsFunc(shared, func(c model.PackageChange) bool { return deb.Compare(c.To, newest[c.Name]) > 0 })
	failed, known := p.Members[id]
	inRun := known && p.Upgrade.Options.Selects(id) && !slices.Contains(p.Upgrade.Options.Exclude, id)
	if one.fate == undone && hasVersion(hostrun.Undoable(work), one.PackageChange) {
		// A host that lacks some of the suspects cannot see their fix, and leaves the refusal to the failed one.
		return later || inRun && own != id && slices.ContainsFunc(s[id], func(other suspectVersion) bool {
			return other.run == one.run && other.fate == undone &&
				!slices.ContainsFunc(shared, func(c model.PackageChange) bool { return c.Name == other.Name })
		})
	}
	return later && inRun && slices.ContainsFunc(failed.Services, func(in model.Instance) bool { return !in.Healthy })
}
