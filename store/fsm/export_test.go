package fsm

import (
	"crypto/sha256"
	"encoding/hex"
	"reflect"

	"github.com/theseusd/theseus/store/export"
)

// Bodies returns the body type of every command.
func (t Table) Bodies() map[Op]reflect.Type {
	all := map[Op]reflect.Type{}
	for name, row := range t.rows {
		all[name] = reflect.TypeOf(row.sample)
	}
	return all
}

// RecordsDigest returns the SHA-256 of the records that a backup of v would hold.
func (v *View) RecordsDigest() (string, error) {
	sum := sha256.New()
	err := eachBackedUp(v.tx, func(r export.Record) error {
		r.Digest(sum)
		return nil
	})
	return hex.EncodeToString(sum.Sum(nil)), err
}

// Restoring returns the ID and start time of the restore in progress, or "".
func (v *View) Restoring() (id, begun string, err error) {
	r, _, err := get[restoring](v.tx, bucketRecords, keyRestore)
	return r.ID, r.Begun, err
}
