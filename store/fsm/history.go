package fsm

import (
	"bytes"
	"fmt"
	"math"
	"slices"

	"github.com/theseusd/theseus/model"
)

// historyKept is how many upgrades the history holds: the oldest go first.
const historyKept = 20

// historyKey counts down, so that the newest comes first.
func historyKey(index uint64) []byte { return fmt.Appendf(nil, "%020d", math.MaxUint64-index) }

// restoredKey is for an upgrade from a backup, which was restored at an index: whatever this cluster
// adds comes before it, though the log of the other one may have been longer.
func restoredKey(index uint64, number int) []byte {
	return fmt.Appendf(historyKey(index), "-%06d", number)
}

// addToHistory keeps an upgrade that ended, or was ended, in the history.
func addToHistory(e entry, u model.Upgrade) error {
	if u.Ended == "" {
		u.Ended = e.at
	}
	if err := put(e.tx, bucketHistory, historyKey(e.index), u); err != nil {
		return err
	}
	var surplus [][]byte
	c, kept := e.tx.Bucket(bucketHistory).Cursor(), 0
	for k, _ := c.First(); k != nil; k, _ = c.Next() {
		if kept++; kept > historyKept {
			surplus = append(surplus, bytes.Clone(k))
		}
	}
	for _, k := range surplus {
		if err := e.tx.Bucket(bucketHistory).Delete(k); err != nil {
			return fmt.Errorf("forget the oldest upgrade: %w", err)
		}
	}
	return nil
}

// updateHistory updates the release's entry in the history with what has come of it since
// it was unstaged, before another release takes its place.
func (e entry) updateHistory() error {
	b, err := behaviourIn(e.tx)
	if err != nil || !b.updatesHistory {
		return err
	}
	old, some, err := get[model.Upgrade](e.tx, bucketRecords, keyRelease)
	if err != nil || !some {
		return err
	}
	_, err = replaceInHistory(e, old)
	return err
}

// replaceInHistory overwrites the entry of the same run, if the history still has one.
func replaceInHistory(e entry, latest model.Upgrade) (replaced bool, err error) {
	c := e.tx.Bucket(bucketHistory).Cursor()
	for k, raw := c.First(); k != nil; k, raw = c.Next() {
		var u model.Upgrade
		if err := decodeRecord(bucketHistory, k, raw, &u); err != nil {
			return false, err
		}
		if u.SameRun(latest) {
			return true, put(e.tx, bucketHistory, bytes.Clone(k), latest)
		}
	}
	return false, nil
}

// History are the upgrades that have ended, the newest first, with what has come since of
// members that follow the release late.
func (v *View) History() ([]model.Upgrade, error) {
	all, err := list[model.Upgrade](v.tx, bucketHistory)
	if err != nil {
		return nil, err
	}
	for _, key := range [][]byte{keyRelease, keyUpgrade} {
		u, ok, err := get[model.Upgrade](v.tx, bucketRecords, key)
		if err != nil {
			return nil, err
		}
		if ok && (u.Phase == model.PhaseFinished || u.Phase == model.PhaseFailed) {
			all = withLatest(all, u)
		}
	}
	return all, nil
}

// withLatest has u in the place of what the history says of it, or else first.
func withLatest(all []model.Upgrade, u model.Upgrade) []model.Upgrade {
	for i := range all {
		if all[i].SameRun(u) {
			all[i] = u
			return all
		}
	}
	return append([]model.Upgrade{u}, all...)
}

// Past is what the receipt of an upgrade that has ended is made of, beside the upgrade.
type Past struct{ *View }

// Newest is the newest upgrade of this cluster that was put into the history, unless its key there
// is seen; nil is none.
func (p Past) Newest(seen string) (u *model.Upgrade, key string, err error) {
	k, raw := p.tx.Bucket(bucketHistory).Cursor().First()
	if k == nil || string(k) == seen || len(k) > len(historyKey(0)) { // that is a restoredKey
		return nil, seen, nil
	}
	u = &model.Upgrade{}
	return u, string(k), decodeRecord(bucketHistory, k, raw, u)
}

// HistoryItem is one of View.History by the id of its run or, the last one, of its upgrade.
func HistoryItem(all []model.Upgrade, id string) (u model.Upgrade, found bool) {
	i := slices.IndexFunc(all, func(u model.Upgrade) bool { return u.RunID() == id })
	if i < 0 {
		i = slices.IndexFunc(all, func(u model.Upgrade) bool { return u.ID == id })
	}
	if i < 0 {
		return u, false
	}
	return all[i], true
}
