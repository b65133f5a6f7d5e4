package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service/outage"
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
func restartOutage(e entry, u *model.Upgrade) error {
	u.DataCheck = nil
	if u.Outage.BarsRollback() {
		u.Outage.Failure, u.Outage.CutOff = "", false
	} else {
		u.Outage = nil
	}
	return takeHolds(e, u)
}

// takeHolds gives an upgrade the instances that their hosts hold, and puts its outage under the present rules.
func takeHolds(e entry, u *model.Upgrade) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.observesOutages || !kind.Of(u).HasPackage || u.Outage.Active() {
		return err
	}
	v := NewView(e.tx)
	d, err := v.ServiceData()
	if err != nil {
		return err
	}
	estate, err := v.Brief().estate()
	if err != nil {
		return err
	}
	u.Outage = outage.WithHolds(u, estate.Members, d.Outages)
	outage.Observe(u)
	return nil
}

// askForUndo is called for an operator's request to roll back. A package that continues an outage need not have run.
func askForUndo(e entry, u *model.Upgrade, c UpgradeRollback) error {
	if u.Outage == nil {
		return nil
	}
	if err := takeHolds(e, u); err != nil {
		return err
	}
	estate, err := NewView(e.tx).Brief().estate()
	if err != nil {
		return err
	}
	o := u.Outage
	o.Restored, o.Ignore = c.Restored, c.Ignore
	if o.Observed && !c.Restored && !outage.Accepts(c.Ignore, outage.Risks(u, estate.Members)) {
		return ErrConflict // an instance was started while the request was on its way
	}
	if !o.Active() {
		o.CutOff = false
	}
	if u.Phase == model.PhaseStaged {
		u.Phase, u.Since, u.Started = model.PhaseFailed, e.at, e.at
		u.Schedule, u.Final = nil, "the outage of an earlier package has failed"
		u.Runs++
	}
	return nil
}

// leaveOutage keeps the unfinished outage of an upgrade that leaves the record.
func leaveOutage(e entry, u *model.Upgrade) error {
	if u.Outage == nil {
		return nil
	}
	estate, err := NewView(e.tx).Brief().estate()
	if err != nil {
		return err
	}
	if !outage.Unfinished(u.Outage, estate.Members) {
		return passPoints(e, u)
	}
	if onlyHolds(u.Outage) {
		return nil
	}
	outage.Halt(u.Outage)
	return changeServiceData(e, func(d *model.ServiceData) error {
		d.Outages = append(d.Outages, *u.Outage)
		return nil
	})
}

// onlyHolds reports whether an outage knows no more than the hosts report, as after takeHolds.
func onlyHolds(o *model.Outage) bool { return o.Observed && o.Run == "" && o.Step == 0 }

// closeLeftOutage takes an outage off the record whose upgrade was unstaged. It can then no longer be undone.
func closeLeftOutage(d *model.ServiceData, i int, members map[string]model.Member) {
	if d.Outages[i].Observed {
		addPoints(d, outage.Points(&d.Outages[i], members))
	}
	d.Outages = slices.Delete(d.Outages, i, i+1)
}

// settleOutages is called after a member's report. It notes the halted outages whose instances are all healthy again.
// Writes pile up from then on, so the backup must not pass to another upgrade.
func settleOutages(e entry) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.observesOutages {
		return err
	}
	v := NewView(e.tx).Brief()
	d, err := v.ServiceData()
	if err != nil {
		return err
	}
	runs, err := v.Runs()
	if err != nil {
		return err
	}
	halted := slices.DeleteFunc(runs, func(u *model.Upgrade) bool {
		return !u.Outage.Converted() || !u.Outage.Halted || u.Outage.Outdated
	})
	if len(halted) == 0 && len(d.Outages) == 0 {
		return nil
	}
	estate, err := v.estate()
	if err != nil {
		return err
	}
	if err := settleLeftOutages(e, estate.Members); err != nil {
		return err
	}
	for _, u := range halted {
		if onOld, _ := outage.Serving(u.Outage, estate.Members); !onOld {
			continue
		}
		err := changeUpgrade(e, u.ID, "", func(u *model.Upgrade) error {
			outdate(u.Outage)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func settleLeftOutages(e entry, members map[string]model.Member) error {
	return changeServiceData(e, func(d *model.ServiceData) error {
		for i := len(d.Outages) - 1; i >= 0; i-- {
			o := &d.Outages[i]
			onOld, onNew := outage.Serving(o, members)
			switch {
			case !o.Converted(), len(o.Awaited()) > 0:
			case onOld:
				outdate(o)
			case onNew:
				closeLeftOutage(d, i, members)
			}
		}
		return nil
	})
}

// outdate records that the old version serves although a migration has begun. A person has removed its holds.
func outdate(o *model.Outage) {
	o.Outdated, o.Served = true, true
	for i := range o.Instances {
		o.Instances[i].Held, o.Instances[i].Stopped = false, false
	}
}

// takeOutage gives a newly staged package the outage that an earlier one of its name has left.
func takeOutage(e entry, u *model.Upgrade) error {
	if err := takeLeftOutage(e, u); err != nil {
		return err
	}
	return takeHolds(e, u)
}

func takeLeftOutage(e entry, u *model.Upgrade) error {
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
	if u.Outage != nil && u.Outage.Outdated {
		outage.DropBackups(u.Outage)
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

// changeOutageOf changes the outage that a job belongs to, if that is still active.
func changeOutageOf(e entry, job string, change func(*model.Outage)) error {
	u, err := withOutage(e, func(u *model.Upgrade) bool { return u.Outage.Active() && u.Job == job })
	if err != nil || u == nil {
		return err
	}
	return changeUpgrade(e, u.ID, "", func(u *model.Upgrade) error {
		change(u.Outage)
		if len(u.Outage.Begun) == 0 {
			u.Outage.Begun = nil // as after a round trip through JSON
		}
		return nil
	})
}

// endConversion records the end of an attempt in the outage of its package. unchanged is set if it has changed no data.
func endConversion(e entry, a model.Attempt, failure *model.AttemptFailure, unchanged bool) error {
	return changeOutageOf(e, a.Job, func(o *model.Outage) {
		o.CutOff = failure != nil && !failure.Retry && !unchanged
		o.Begun = slices.DeleteFunc(o.Begun, func(c model.Conversion) bool { return unchanged && c.Attempt == a.ID })
	})
}

// noteUndone records that the undo of a job has succeeded in one cluster.
func noteUndone(e entry, job string, undone model.Conversion) error {
	return changeOutageOf(e, job, func(o *model.Outage) {
		o.Undone = append(o.Undone, undone)
		o.Begun = slices.DeleteFunc(o.Begun, func(c model.Conversion) bool {
			return c.Name == undone.Name && c.Cluster == undone.Cluster
		})
	})
}
