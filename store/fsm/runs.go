package fsm

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
)

// The one run with a staged package is stored by putStaged. From EstateLevel on, patches, reboots and restarts of
// services are keyed: they are stored by ID in bucketRuns, and several may be open. So are the upgrades of separate.go.

// EstateLevel is the protocol level from which there are several runs, maintenances and schedules, with leases.
const EstateLevel = 9

// RunLimit is the number of patches, reboots and restarts that may be open at once.
const RunLimit = 16

var keyRuns = []byte("runs") // the IDs of the keyed runs, oldest first

// Keyed reports whether a run leaves the place of the staged package free. u may be nil.
func Keyed(level int, u *model.Upgrade) bool {
	if u != nil && Separate(level, u.Archive) {
		return true
	}
	return level >= EstateLevel && !kind.Of(u).HasPackage && u.Runs > 0
}

func runIDs(tx *bolt.Tx) ([]string, error) {
	ids, _, err := get[[]string](tx, bucketRecords, keyRuns)
	return ids, err
}

// Runs returns the runs on record: that of the staged package, and then the others, newest first.
func (v *View) Runs() (all []*model.Upgrade, err error) {
	staged, ok, err := v.stagedRun()
	if err != nil {
		return nil, err
	}
	if ok {
		all = append(all, &staged)
	}
	ids, err := runIDs(v.tx)
	for _, id := range slices.Backward(ids) {
		u, err := runParts{v.tx, id}.read(v.brief)
		if err != nil {
			return nil, err
		}
		all = append(all, &u)
	}
	return all, err
}

// Upgrade returns the first of Runs, or nil.
func (v *View) Upgrade() (*model.Upgrade, error) {
	all, err := v.Runs()
	if len(all) == 0 {
		return nil, err
	}
	return all[0], err
}

// Run returns the run on record or the release with that ID, or nil.
func (v *View) Run(id string) (*model.Upgrade, error) {
	_, u, err := v.findRun(id)
	if errors.Is(err, ErrConflict) {
		return nil, nil
	}
	return &u, err
}

// runsAndRelease returns every run that may have a turn.
func (v *View) runsAndRelease() ([]*model.Upgrade, error) {
	all, err := v.Runs()
	if err != nil {
		return nil, err
	}
	release, err := v.Release()
	if release != nil {
		all = append(all, release)
	}
	return all, err
}

// findRun returns the run with the given ID and its place: keyUpgrade, keyRelease or keyRuns.
func (v *View) findRun(id string) (key []byte, u model.Upgrade, err error) {
	ids, err := runIDs(v.tx)
	if err != nil {
		return nil, u, err
	}
	if slices.Contains(ids, id) {
		u, err = runParts{v.tx, id}.read(v.brief)
		return keyRuns, u, err
	}
	if u, ok, err := v.stagedRun(); err != nil || ok && u.ID == id {
		return keyUpgrade, u, err
	}
	if u, ok, err := get[model.Upgrade](v.tx, bucketRecords, keyRelease); err != nil || ok && u.ID == id {
		return keyRelease, u, err
	}
	return nil, u, ErrConflict
}

// findUpgrade is findRun for the whole run.
func findUpgrade(e entry, id string) (key []byte, u model.Upgrade, err error) {
	return NewView(e.tx).findRun(id)
}

// putRun stores a changed run from a brief View at its place. A run that has become keyed, by its start or by a new protocol
// level, moves.
func (e entry) putRun(key []byte, u model.Upgrade) error {
	if bytes.Equal(key, keyRuns) {
		e.noteRun()
		return runParts{e.tx, u.ID}.write(u)
	}
	if bytes.Equal(key, keyRelease) {
		return e.put(bucketRecords, key, u)
	}
	r, err := NewView(e.tx).Recorded("")
	if err != nil {
		return err
	}
	moves := Keyed(r.Level, &u) && validRunID(u.ID)
	parts := stagedParts(e.tx)
	if !parts.exist() {
		if moves {
			return e.moveStaged(u)
		}
		return e.putStaged(u)
	}
	e.noteRun()
	if err := writeWithImpact(parts, u); err != nil || !moves {
		return err
	}
	whole, _, err := NewView(e.tx).stagedRun()
	if err != nil {
		return err
	}
	return e.moveStaged(whole)
}

// moveStaged makes the run of the staged package a keyed one.
func (e entry) moveStaged(whole model.Upgrade) error {
	if err := e.addKeyed(whole); err != nil {
		return err
	}
	return e.dropStaged()
}

func validRunID(id string) bool {
	return id != "" && len(id) < keyLimit/2 && !strings.Contains(id, "/")
}

func (e entry) addKeyed(u model.Upgrade) error {
	ids, err := runIDs(e.tx)
	if err != nil {
		return err
	}
	if err := (runParts{e.tx, u.ID}).write(u); err != nil {
		return err
	}
	return e.put(bucketRecords, keyRuns, append(ids, u.ID))
}

// dropRun removes a run on record.
func (e entry) dropRun(id string) error {
	ids, err := runIDs(e.tx)
	if err != nil {
		return err
	}
	if !slices.Contains(ids, id) {
		return e.dropStaged()
	}
	if err := putList(e, keyRuns, minus(ids, id)); err != nil {
		return err
	}
	return runParts{e.tx, id}.deleteFrom("", "")
}

// putList stores a list as one record, or drops the record if the list is empty.
func putList[T any](e entry, key []byte, all []T) error {
	if len(all) == 0 {
		return e.drop(bucketRecords, key)
	}
	return e.put(bucketRecords, key, all)
}

// Over reports whether a run is completed, and no host is catching up with it.
func Over(u *model.Upgrade) bool {
	return u.Phase == model.PhaseFinished && u.Completed && u.Turn == nil
}

// mayAddRun refuses a new run beside an open one that its proposer has not accepted, so that of two simultaneous
// starts one wins. It returns the runs that the new one replaces.
func mayAddRun(e entry, u *model.Upgrade, beside []string) (replaced []*model.Upgrade, err error) {
	b, err := behaviourIn(e.tx)
	if err != nil {
		return nil, err
	}
	all, err := NewView(e.tx).runsAndRelease()
	if err != nil {
		return nil, err
	}
	open := 0
	for _, old := range all {
		switch {
		case b.estate && old.ID == u.ID:
			return nil, ErrConflict
		case Replaces(u, old):
			replaced = append(replaced, old)
		case Over(old):
		case b.separatesServices && kind.Ships(old.Archive) && !u.Archive.SharesName(old.Archive):
		case slices.Contains(beside, old.ID), u.Options.Beside() && !ShareHosts(u, old):
			open++
		default:
			return nil, ErrConflict
		}
	}
	staging, err := isStagingRival(e, u.Archive)
	if err != nil {
		return nil, err
	}
	if open >= RunLimit || staging && !u.Options.Beside() {
		return nil, ErrConflict
	}
	if b.estate && !validRunID(u.ID) {
		return nil, ErrInvalid
	}
	return replaced, nil
}

// ShareHosts reports whether a host is unfinished in both runs.
func ShareHosts(a, b *model.Upgrade) bool {
	inA := map[string]bool{}
	for _, row := range a.Members {
		inA[row.ID] = inA[row.ID] || lags(row)
	}
	return slices.ContainsFunc(b.Members, func(row model.Progress) bool { return lags(row) && inA[row.ID] })
}

// addRun puts a run without a package of its own on record, and starts it. The caller has called mayAddRun.
func addRun(e entry, u model.Upgrade, note string) error {
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	if err := vacate(e); err != nil {
		return err
	}
	if b.estate {
		err = e.addKeyed(u)
	} else {
		err = e.putStaged(u)
	}
	if err != nil {
		return err
	}
	return startUpgrade(e, UpgradeStart{ID: u.ID, Options: u.Options, Members: u.Members, Note: note, By: u.By})
}

// vacate moves the runs that are over to the history, before the next one is put on record.
func vacate(e entry) error {
	r, err := NewView(e.tx).Recorded("")
	if err != nil {
		return err
	}
	all, err := NewView(e.tx).Runs()
	if err != nil {
		return err
	}
	for _, u := range all {
		if r.Level < EstateLevel || Over(u) && !staysOnRecord(r.Level, u) {
			err = keepAsRelease(e, *u)
		} else if Keyed(r.Level, u) {
			err = noteUpgrade(e, UpgradeRef{ID: u.ID}) // moves a run that began at an earlier level
		}
		if err != nil {
			return err
		}
	}
	return nil
}
