package fsm

import (
	"slices"

	"github.com/theseusd/theseus/internal/service/outage"
	"github.com/theseusd/theseus/model"
)

// This file has the effects of other commands on an outage. An upgrade has none below DataLevel.

// haltOutage is called for a run that fails. If the old version may not simply start, the rollback counts as failed, so
// that no host is reverted.
func haltOutage(u *model.Upgrade) {
	if !u.Outage.BarsRollback() {
		return
	}
	outage.Halt(u.Outage)
	u.Back, u.Rollback = model.BackFailed, ""
}

// restartOutage is called for a new run. The operator who starts it has seen why the last one has ended.
func restartOutage(u *model.Upgrade) {
	u.DataCheck = nil
	if !u.Outage.BarsRollback() {
		u.Outage = nil
		return
	}
	u.Outage.Failure, u.Outage.CutOff = "", false
}

// askForUndo is called for an operator's request to roll back. A package that continues an outage need not have run.
func askForUndo(e entry, u *model.Upgrade, restored bool) {
	if u.Outage == nil {
		return
	}
	u.Outage.Restored = restored
	if !u.Outage.Active() {
		u.Outage.CutOff = false
	}
	if u.Phase == model.PhaseStaged {
		u.Phase, u.Since, u.Started = model.PhaseFailed, e.at, e.at
		u.Schedule, u.Final = nil, "the outage of an earlier package has failed"
		u.Runs++
	}
}

// leaveOutage keeps the unfinished outage of an upgrade that leaves the record.
func leaveOutage(e entry, u *model.Upgrade) error {
	if u.Outage == nil {
		return nil
	}
	estate, err := NewView(e.tx).Brief().estate()
	if err != nil || !outage.Unfinished(u.Outage, estate.Members) {
		return err
	}
	outage.Halt(u.Outage)
	return changeServiceData(e, func(d *model.ServiceData) error {
		d.Outages = append(d.Outages, *u.Outage)
		return nil
	})
}

// takeOutage gives a newly staged package the outage that an earlier one of its name has left.
func takeOutage(e entry, u *model.Upgrade) error {
	d, err := NewView(e.tx).ServiceData()
	i := slices.IndexFunc(d.Outages, func(o model.Outage) bool { return o.Package == u.Archive.Service })
	if err != nil || i < 0 {
		return err
	}
	estate, err := NewView(e.tx).Brief().estate()
	if err != nil {
		return err
	}
	if outage.Unfinished(&d.Outages[i], estate.Members) { // its instances may have recovered
		u.Outage = &d.Outages[i]
	}
	return changeServiceData(e, func(d *model.ServiceData) error {
		d.Outages = slices.Delete(d.Outages, i, i+1)
		return nil
	})
}

// inStage reports whether the outage of an upgrade, which may be nil, is in the stage that a job belongs to.
func inStage(u *model.Upgrade, s *model.ServiceJob) bool {
	return u != nil && u.Outage.Active() && u.Outage.Stage == s.Stage
}

// beginConversion records the start of an attempt in an outage. It is refused while any instance may run.
func beginConversion(e entry, j model.Job, a model.Attempt) error {
	if j.OfService().Stage == "" {
		return nil
	}
	return changeUpgrade(e, j.Migration.Upgrade, "", func(u *model.Upgrade) error {
		if !inStage(u, j.OfService()) || u.Job != j.ID {
			return ErrConflict
		}
		if slices.ContainsFunc(outage.Stopping(u.Outage), func(in model.OutageInstance) bool { return !in.Stopped }) {
			return ErrConflict
		}
		outage.Begin(u.Outage, model.Conversion{Name: a.Name, Cluster: a.Cluster, Attempt: a.ID})
		return nil
	})
}

// endConversion records the end of an attempt in the outage of its package. unchanged is set if it has changed no data.
func endConversion(e entry, a model.Attempt, failure *model.AttemptFailure, unchanged bool) error {
	u, staged, err := NewView(e.tx).Brief().stagedRun()
	if err != nil || !staged || !u.Outage.Active() || u.Job != a.Job {
		return err
	}
	return changeUpgrade(e, u.ID, "", func(u *model.Upgrade) error {
		o := u.Outage
		o.CutOff = failure != nil && !failure.Retry && !unchanged
		undone := a.Undo && failure == nil
		if undone {
			o.Undone = append(o.Undone, model.Conversion{Name: a.Name, Cluster: a.Cluster})
		}
		o.Begun = slices.DeleteFunc(o.Begun, func(c model.Conversion) bool {
			same := c.Name == a.Name && c.Cluster == a.Cluster
			return undone && same || unchanged && c.Attempt == a.ID
		})
		if len(o.Begun) == 0 {
			o.Begun = nil // as after a round trip through JSON
		}
		return nil
	})
}
