package fsm

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// OpRunApprove stores an approval of a patch's updates.
const OpRunApprove Op = "run.approve"

// RunApprove is the body of OpRunApprove. It is refused unless the approval's run is working.
type RunApprove struct {
	Approval patch.Approval `json:"approval"`
	Note     string         `json:"note"`
}

// keyRunApprovals holds the approvals that count only for their own runs. Backups leave all approvals out.
var keyRunApprovals = []byte("approvals")

func approvalsKey(schedule string) []byte { return []byte("approvals/" + schedule) }

// Approved returns the versions that are approved for the run with an ID, or for a schedule. schedule may be nil.
func (v *View) Approved(run string, schedule *string) (patch.Approved, error) {
	all, _, err := get[[]patch.Approval](v.tx, bucketRecords, keyRunApprovals)
	approved := patch.Approved{}
	for _, one := range all {
		if one.Run == run {
			approved.Add(one)
		}
	}
	if err != nil || schedule == nil {
		return approved, err
	}
	all, _, err = get[[]patch.Approval](v.tx, bucketRecords, approvalsKey(*schedule))
	for _, one := range all {
		approved.Add(one)
	}
	return approved, err
}

func approveRun(e entry, c RunApprove) error {
	key := keyRunApprovals
	err := changeUpgrade(e, c.Approval.Run, c.Note, func(u *model.Upgrade) error {
		if !patch.IsPatch(u) || u.Status() != "working" {
			return ErrConflict
		}
		if s := u.Archive.Hosts.Scheduled; s != nil && e.has(scheduleKey(s.Schedule)) {
			key = approvalsKey(s.Schedule)
		}
		return nil
	})
	if err != nil {
		return err
	}
	c.Approval.At = e.at
	return addApprovals(e, key, c.Approval)
}

func addApprovals(e entry, key []byte, more ...patch.Approval) error {
	all, _, err := get[[]patch.Approval](e.tx, bucketRecords, key)
	if err != nil {
		return err
	}
	return put(e.tx, bucketRecords, key, patch.BoundApprovals(append(all, more...)))
}

// takeApprovalsBack removes the versions of some entries from all approvals, so that the end of an entry cannot bring an
// earlier approval back into force.
func takeApprovalsBack(e entry, entries []model.Withheld) error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.takesApprovals {
		return err
	}
	schedules, err := NewView(e.tx).PatchSchedules()
	if err != nil {
		return err
	}
	keys := [][]byte{keyRunApprovals}
	for _, s := range schedules {
		keys = append(keys, approvalsKey(s.Name))
	}
	for _, key := range keys {
		if err := takeBackUnder(e, key, patch.WithheldVersions(entries)); err != nil {
			return err
		}
	}
	return nil
}

func takeBackUnder(e entry, key []byte, list []model.PackageVersion) error {
	all, _, err := get[[]patch.Approval](e.tx, bucketRecords, key)
	if err != nil {
		return err
	}
	kept := []patch.Approval{}
	changed := false
	for _, one := range all {
		if one.TakeBack(list) {
			changed = true
		}
		if len(one.Versions) > 0 {
			kept = append(kept, one)
		}
	}
	if !changed {
		return nil
	}
	return put(e.tx, bucketRecords, key, kept)
}

// retireApprovals lets the approvals of a removed schedule count only for their own runs.
func retireApprovals(e entry, schedule string) error {
	all, found, err := get[[]patch.Approval](e.tx, bucketRecords, approvalsKey(schedule))
	if err != nil || !found {
		return err
	}
	if err := addApprovals(e, keyRunApprovals, all...); err != nil {
		return err
	}
	return e.tx.Bucket(bucketRecords).Delete(approvalsKey(schedule))
}
