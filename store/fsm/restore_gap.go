package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
)

// OpRestoreDismiss forgets the gaps that a restore has left.
const OpRestoreDismiss Op = "restore.dismiss"

// RestoreDismiss is the body of OpRestoreDismiss.
type RestoreDismiss struct{}

var keyGaps = []byte("restore-gaps")

// RestoreGaps returns the parts of the backed-up cluster's set-up that have been missing since the restore.
func (v *View) RestoreGaps() ([]model.RestoreGap, error) {
	all, _, err := get[[]model.RestoreGap](v.tx, bucketRecords, keyGaps)
	return all, err
}

func dismissGaps(e entry, _ RestoreDismiss) error {
	if err := e.drop(bucketRecords, keyGaps); err != nil {
		return err
	}
	return changeMigrationRecord(e, func(r model.MigrationRecord) model.MigrationRecord {
		r.Unchecked = nil
		return r
	})
}

func closeGap(e entry, kind model.GapKind, name string) error {
	all, err := NewView(e.tx).RestoreGaps()
	i := slices.Index(all, model.RestoreGap{Kind: kind, Name: name})
	if i < 0 {
		return err
	}
	return putList(e, keyGaps, slices.Delete(all, i, i+1))
}

// beyondBackup returns the parts of this cluster's set-up that a backup cannot hold. Only labelled and enabled hosts count.
func (v *View) beyondBackup() (all []model.RestoreGap, err error) {
	estate, err := v.estate()
	if err != nil {
		return nil, err
	}
	for id, m := range estate.Members {
		if len(estate.Labels[id]) > 0 || recordIn(v.tx, bucketRecords, patchStateKey(id)) != nil {
			all = append(all, model.RestoreGap{Kind: model.GapHost, Name: m.Name})
		}
	}
	box, err := Past{v}.Outbox()
	if err != nil {
		return nil, err
	}
	for _, r := range box.Receivers {
		all = append(all, model.RestoreGap{Kind: model.GapReceiver, Name: r.Name})
	}
	holds, err := v.Holds()
	if err != nil {
		return nil, err
	}
	for _, s := range holds.Sources {
		all = append(all, model.RestoreGap{Kind: model.GapAlerts, Name: s.Name})
	}
	if recordIn(v.tx, bucketRecords, keyKeys) != nil {
		all = append(all, model.RestoreGap{Kind: model.GapKeyLists})
	}
	backups, err := v.ScheduledBackups()
	if backups.Schedule != nil {
		all = append(all, model.RestoreGap{Kind: model.GapBackupSchedule})
	}
	return all, err
}
