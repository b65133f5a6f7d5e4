package fsm

import (
	"encoding/json"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

// A backup has the services' owed migrations, but not their attempts: an attempt names its host by a member ID, which
// no member has after a restore, so it would never be reported gone.

// eachOfMigrations visits the records of the kind export.Migrations in the order of their keys.
func (v *View) eachOfMigrations(do func(key, value []byte) error) error {
	if err := v.visitMigrationRecord(do); err != nil {
		return err
	}
	d, err := v.ServiceData()
	if err != nil || len(d.Owed) == 0 {
		return err
	}
	value, err := json.Marshal(d.Owed)
	if err != nil {
		return err
	}
	return do([]byte(export.OwedKey), value)
}

// restoreOwed adds the owed migrations of the restore in progress.
func restoreOwed(e entry) error {
	place := export.Record{Bucket: export.Migrations, Key: []byte(export.OwedKey)}.Place()
	all, _, err := get[[]model.OwedMigration](e.tx, bucketRestore, place)
	if err != nil {
		return err
	}
	for _, o := range all {
		if err := putOwed(e, o); err != nil {
			return err
		}
	}
	return nil
}
