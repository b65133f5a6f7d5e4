package fsm

import (
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
)

// The run of the staged package is one record under keyUpgrade. With behaviour.splitsStagedRun, that record holds only the ID,
// and the run is in stagedParts. A run from an earlier level is split at its next change.

// stagedParts has the empty ID, which no keyed run can have.
func stagedParts(tx *bolt.Tx) runParts { return runParts{tx, ""} }

// stagedRun returns the run of the staged package; ok is false when there is none.
func (v *View) stagedRun() (u model.Upgrade, ok bool, err error) {
	parts := stagedParts(v.tx)
	if !parts.exist() {
		return get[model.Upgrade](v.tx, bucketRecords, keyUpgrade)
	}
	u, err = parts.read(v.brief)
	if err != nil || v.brief {
		return u, true, err
	}
	u.Impact, err = listPrefix[model.Impact](v.tx, bucketRuns, parts.key(impactPart))
	return u, true, err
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
	if err := writeWithImpact(parts, u); err != nil {
		return err
	}
	return e.put(bucketRecords, keyUpgrade, model.Upgrade{ID: u.ID})
}

// impactPart, followed by a member's ID, names the part with the probes of that member. Only the staged run has such parts.
const impactPart = "impact/"

// writeWithImpact is like runParts.write. It keeps the stored probes of the members that u.Impact lacks.
func writeWithImpact(parts runParts, u model.Upgrade) error {
	for _, one := range u.Impact {
		if err := writePart(parts, impactPart+one.Member, one); err != nil {
			return err
		}
	}
	u.Impact = nil
	return parts.write(u)
}

// inStagedParts reports whether stagedParts holds the run with that ID.
func inStagedParts(tx *bolt.Tx, id string) (bool, error) {
	head, stored, err := get[runHead](tx, bucketRuns, stagedParts(tx).key("head"))
	return stored && head.Run.ID == id, err
}

// storedImpact returns the probes of a member that a brief read of the run has left out, if any.
func storedImpact(tx *bolt.Tx, run, member string) (model.Impact, error) {
	if split, err := inStagedParts(tx, run); err != nil || !split {
		return model.Impact{Member: member}, err
	}
	one, _, err := get[model.Impact](tx, bucketRuns, stagedParts(tx).key(impactPart+member))
	one.Member = member
	return one, err
}

// clearImpact drops the probes of a run, including those that a brief read has left out.
func clearImpact(tx *bolt.Tx, u *model.Upgrade) error {
	u.Impact = nil
	if split, err := inStagedParts(tx, u.ID); err != nil || !split {
		return err
	}
	return stagedParts(tx).deleteFrom(impactPart, "")
}

func (e entry) dropStaged() error {
	if err := stagedParts(e.tx).deleteFrom("", ""); err != nil {
		return err
	}
	return e.drop(bucketRecords, keyUpgrade)
}
