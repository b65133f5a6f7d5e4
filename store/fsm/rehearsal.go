package fsm

import (
	"bytes"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
)

// Rehearsal applies commands to a copy of the records in one transaction, which is rolled back. It shows
// their effect without disk writes.
type Rehearsal struct {
	tx    *bolt.Tx
	table Table
	known known
	index uint64
}

// Rehearse begins a rehearsal in tx, which is to be rolled back.
func (t Table) Rehearse(tx *bolt.Tx) *Rehearsal {
	return &Rehearsal{tx: tx, table: t, known: known{}, index: PositionIn(tx).Index}
}

// Apply applies one command. It returns the error in the command's answer, or an internal failure.
func (r *Rehearsal) Apply(c Command) error {
	r.index++
	a, err := r.table.apply(entry{tx: r.tx, index: r.index, known: r.known}, c.Encode())
	if err != nil {
		return err
	}
	return a.Err()
}

// View returns a view of the current records, which also reflects later commands.
func (r *Rehearsal) View() *View { return &View{tx: r.tx, known: r.known} }

// known caches decoded upgrades by key, with their stored bytes. Decoding the plan of a thousand members for
// every command is too slow.
type known map[string]decoded

type decoded struct {
	raw     []byte
	upgrade model.Upgrade
}

// upgradeIn reads the upgrade under key; k may be nil.
func upgradeIn(tx *bolt.Tx, k known, key []byte) (u model.Upgrade, ok bool, err error) {
	raw := tx.Bucket(bucketRecords).Get(key)
	if d, seen := k[string(key)]; seen && raw != nil && bytes.Equal(d.raw, raw) {
		return copyOf(d.upgrade), true, nil
	}
	return get[model.Upgrade](tx, bucketRecords, key)
}

// putUpgrade stores the upgrade under key.
func (e entry) putUpgrade(key []byte, u model.Upgrade) error {
	if err := e.put(bucketRecords, key, u); err != nil || e.known == nil {
		return err
	}
	e.known[string(key)] = decoded{raw: e.tx.Bucket(bucketRecords).Get(key), upgrade: copyOf(u)}
	return nil
}

// copyOf returns u with copies of the fields that commands modify in place.
func copyOf(u model.Upgrade) model.Upgrade {
	u.Members, u.Transcript, u.Impact = slices.Clone(u.Members), slices.Clip(u.Transcript), slices.Clone(u.Impact)
	u.Events, u.MoreTurns = slices.Clip(u.Events), slices.Clone(u.MoreTurns)
	if u.Turn != nil {
		turn := *u.Turn
		u.Turn = &turn
	}
	return u
}
