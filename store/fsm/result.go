package fsm

import (
	"cmp"
	"errors"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
)

// This file records the result of a try before later commands overwrite its sources. See model.RunResult.

// changeResult changes a copy of a run's result, because a View may share the stored one.
func changeResult(u *model.Upgrade, change func(*model.RunResult)) {
	result := *cmp.Or(u.Result, &model.RunResult{})
	change(&result)
	u.Result = &result
}

// keepResult is called when a try ends, and again when it leaves the record.
func keepResult(e entry, u *model.Upgrade) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.keepsResults {
		return err
	}
	if err := keepFailedMigration(e, u); err != nil {
		return err
	}
	recorded := u.Result != nil && u.Result.LeftOut != nil
	if recorded || !hostrun.Is(u) {
		return nil
	}
	reasons, err := NewView(e.tx).LeftOutReasons(u)
	changeResult(u, func(r *model.RunResult) { r.LeftOut = &reasons })
	return err
}

// keepFailedMigration records the error of a run's job, if that has failed. Jobs are canceled and forgotten apart from their runs.
func keepFailedMigration(e entry, u *model.Upgrade) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.keepsResults || u.Job == "" {
		return err
	}
	j, err := NewView(e.tx).Job(u.Job)
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	if err != nil || j.State != model.JobFailed {
		return err
	}
	changeResult(u, func(r *model.RunResult) {
		r.Migration = &model.FailedMigration{Name: j.Action, Job: j.ID, Error: j.Error}
	})
	return nil
}

// keepRollbackCause records the failure that precedes a rollback, which clears the run's final state. cause is that of an
// automatic rollback.
func keepRollbackCause(b behaviour, u *model.Upgrade, cause string) {
	first := u.Result == nil || u.Result.Cause == "" // a second rollback follows the failure of the first
	if u.Phase == model.PhaseFailed {
		cause = cmp.Or(cause, u.Final)
	}
	if b.keepsResults && first {
		changeResult(u, func(r *model.RunResult) { r.Cause = cause })
	}
}

// LeftOutReasons returns the present reasons for the updates that a run has left out.
func (v *View) LeftOutReasons(u *model.Upgrade) (all model.LeftOutReasons, err error) {
	withheld, err := v.Withheld()
	if err != nil {
		return all, err
	}
	all.Withheld = hostrun.EntriesAmong(u, withheld)
	all.KeptBack = map[string]map[string]string{}
	for _, row := range u.Members {
		if row.Host == nil || len(row.Host.LeftOut) == 0 {
			continue
		}
		if all.KeptBack[row.ID], err = v.keptBack(row.ID, row.Host.LeftOut); err != nil {
			return all, err
		}
	}
	return all, nil
}

// keptBack returns a host's own reasons for leaving some packages out.
func (v *View) keptBack(member string, packages []string) (map[string]string, error) {
	host, err := v.HostProof(member)
	reasons := map[string]string{}
	for _, offer := range host.Offers {
		for _, one := range offer.Binaries {
			if one.LeftOut != "" && slices.Contains(packages, one.Name) {
				reasons[one.Name] = one.LeftOut
			}
		}
	}
	return reasons, err
}

// keepUpdates is called before a new try replaces the rows of a patch. A host that has failed may have kept some updates,
// which its next turn does not list again.
func keepUpdates(u *model.Upgrade) {
	if !hostrun.Is(u) {
		return
	}
	all := map[string]model.KeptUpdates{}
	maps.Copy(all, u.Kept)
	for _, row := range u.Members {
		installed := hostrun.Installed(row)
		observed := len(installed) > 0 && row.Host.Stage == "" // a turn that was given up has only its plan
		if row.Step != model.StepFailed || !observed {
			continue
		}
		kept := model.KeptUpdates{Packages: slices.Concat(all[row.ID].Packages, installed), Sources: map[string]string{}}
		maps.Copy(kept.Sources, all[row.ID].Sources)
		maps.Copy(kept.Sources, row.Host.Sources)
		all[row.ID] = kept
	}
	if len(all) > 0 {
		u.Kept = all
	}
}
