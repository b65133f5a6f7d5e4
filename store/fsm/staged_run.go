package fsm

import (
	"reflect"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
)

// The run of the staged package is one record under keyUpgrade. With behaviour.splitsStagedRun, that record holds only the ID,
// and the run is in stagedParts. A run from an earlier level is split at its next change.

// stagedParts has the empty ID, which no keyed run can have.
func stagedParts(tx *bolt.Tx) runParts { return runParts{tx, ""} }

// stagedRun returns the run of the staged package; ok is false when there is none.
func stagedRun(tx *bolt.Tx) (u model.Upgrade, ok bool, err error) {
	if parts := stagedParts(tx); parts.exist() {
		if u, err = parts.read(); err == nil {
			u.Impact, err = listPrefix[model.Impact](tx, bucketRuns, parts.key("impact/"))
		}
		return u, true, err
	}
	return get[model.Upgrade](tx, bucketRecords, keyUpgrade)
}

// putStaged stores the run of the staged package, in place of any other.
func (e entry) putStaged(u model.Upgrade) error {
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	if !b.splitsStagedRun {
		return e.put(bucketRecords, keyUpgrade, u)
	}
	parts := stagedParts(e.tx)
	if err := parts.deleteFrom("", ""); err != nil {
		return err
	}
	if err := writeWithImpact(parts, u, len(u.Transcript)); err != nil {
		return err
	}
	return e.put(bucketRecords, keyUpgrade, model.Upgrade{ID: u.ID})
}

// updateStaged stores a change of that run, whose last newLines lines are new.
func (e entry) updateStaged(u model.Upgrade, newLines int) error {
	parts := stagedParts(e.tx)
	if !parts.exist() {
		return e.putStaged(u)
	}
	e.noteRun()
	return writeWithImpact(parts, u, newLines)
}

// writeWithImpact also gives the probes of each member a part. Only an upgrade of theseusd has them.
func writeWithImpact(parts runParts, u model.Upgrade, newLines int) error {
	for i := range u.Impact {
		name := "impact/" + number(i)
		old, err := borrow[model.Impact](parts.tx, bucketRuns, parts.key(name))
		if err == nil && !reflect.DeepEqual(&old, &u.Impact[i]) { // faster than to encode it
			err = writePart(parts, name, u.Impact[i])
		}
		if err != nil {
			return err
		}
	}
	if err := parts.deleteFrom("impact/", number(len(u.Impact))); err != nil {
		return err
	}
	u.Impact = nil
	return parts.write(u, newLines)
}

func (e entry) dropStaged() error {
	if err := stagedParts(e.tx).deleteFrom("", ""); err != nil {
		return err
	}
	return e.drop(bucketRecords, keyUpgrade)
}
