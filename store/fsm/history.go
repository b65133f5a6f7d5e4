package fsm

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
)

// historyKept is the number of upgrades in the history. The oldest are evicted. From EstateLevel on, as many runs that
// have changed nothing are kept beside them.
const historyKept = 20

var keyIdleRuns = []byte("idle-runs") // the history keys of those runs, oldest first

// ChangedNothing reports whether a run is a patch or a reboot in which no host has had a turn.
func ChangedNothing(u *model.Upgrade) bool { return kind.Of(u).TakesHost && !spec.HadTurn(u) }

// historyKey returns the key of the history entry for a log index. Keys decrease as the index grows, so that
// the newest entry sorts first.
func historyKey(index uint64) []byte { return fmt.Appendf(nil, "%020d", math.MaxUint64-index) }

// restoredKey returns the key of an upgrade restored from a backup at index. This cluster's later upgrades
// sort before it, even if the backed-up cluster had a longer log.
func restoredKey(index uint64, number int) []byte {
	return fmt.Appendf(historyKey(index), "-%06d", number)
}

// addToHistory adds an ended upgrade to the history.
func addToHistory(e entry, u model.Upgrade) error {
	if u.Ended == "" {
		u.Ended = e.at
	}
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	if err := noteReceived(e, &u); err != nil {
		return err
	}
	if err := keepResult(e, &u); err != nil {
		return err
	}
	if err := noteLeftDown(e, &u); err != nil {
		return err
	}
	key := historyKey(e.index)
	for b.estate && e.tx.Bucket(bucketHistory).Get(key) != nil { // one command may end several runs
		key = append(key, '+')
	}
	if err := put(e.tx, bucketHistory, key, u); err != nil {
		return err
	}
	idle, _, err := get[[]string](e.tx, bucketRecords, keyIdleRuns)
	if err != nil {
		return err
	}
	if b.estate && ChangedNothing(&u) {
		return keepIdleRuns(e, append(idle, string(key)))
	}
	var surplus [][]byte
	c, kept := e.tx.Bucket(bucketHistory).Cursor(), 0
	for k, _ := c.First(); k != nil; k, _ = c.Next() {
		if slices.Contains(idle, string(k)) {
			continue
		}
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

func keepIdleRuns(e entry, keys []string) error {
	if len(keys) > historyKept {
		if err := e.tx.Bucket(bucketHistory).Delete([]byte(keys[0])); err != nil {
			return err
		}
		keys = keys[1:]
	}
	return put(e.tx, bucketRecords, keyIdleRuns, keys)
}

// updateHistory copies the current state of the release (the last finished upgrade) into its history entry,
// before another release replaces it.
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
	id, _ := json.Marshal(latest.ID) // cannot fail for a string
	c := e.tx.Bucket(bucketHistory).Cursor()
	for k, raw := c.First(); k != nil; k, raw = c.Next() {
		if !bytes.Contains(raw, id) { // much faster than to decode the run
			continue
		}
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

// History returns the ended upgrades, newest first, including the progress of members that caught up late.
func (v *View) History() ([]model.Upgrade, error) {
	all, err := list[model.Upgrade](v.tx, bucketHistory)
	if err != nil {
		return nil, err
	}
	runs, err := v.runsAndRelease()
	for _, u := range slices.Backward(runs) {
		if u.Phase == model.PhaseFinished || u.Phase == model.PhaseFailed {
			all = withLatest(all, *u)
		}
	}
	return all, err
}

// AllRuns is like History, and also has the runs that are at work.
func (v *View) AllRuns() ([]model.Upgrade, error) {
	all, err := v.History()
	if err != nil {
		return nil, err
	}
	runs, err := v.Runs()
	for _, u := range slices.Backward(runs) {
		all = withLatest(all, *u)
	}
	return all, err
}

// EndedSince returns the entries of the history that ended after a time, newest first. It does not decode the others.
func (v *View) EndedSince(stamp string) (all []model.Upgrade, err error) {
	err = v.tx.Bucket(bucketHistory).ForEach(func(key, raw []byte) error {
		var peek struct {
			Ended string `json:"ended"`
		}
		if err := json.Unmarshal(raw, &peek); err != nil || peek.Ended <= stamp {
			return err
		}
		all = append(all, model.Upgrade{})
		return decodeRecord(bucketHistory, key, raw, &all[len(all)-1])
	})
	return all, err
}

// withLatest replaces u's entry in all, or prepends u if it has none.
func withLatest(all []model.Upgrade, u model.Upgrade) []model.Upgrade {
	for i := range all {
		if all[i].SameRun(u) {
			all[i] = u
			return all
		}
	}
	return append([]model.Upgrade{u}, all...)
}

// Past gives access to the records, other than the upgrade itself, from which a receipt is built.
type Past struct{ *View }

// Since returns this cluster's history entries that are newer than the key seen, oldest first, and the newest key. With
// an empty key it returns the entries of the last command that added any.
func (p Past) Since(seen string) (all []*model.Upgrade, newest string, err error) {
	newest = seen
	c := p.tx.Bucket(bucketHistory).Cursor()
	for k, raw := c.First(); k != nil && string(k) != seen && !bytes.Contains(k, []byte("-")); k, raw = c.Next() { // see restoredKey
		if len(all) == 0 {
			newest = string(k)
		} else if seen == "" && !bytes.HasPrefix(k, []byte(newest)) {
			break
		}
		u := &model.Upgrade{}
		if err := decodeRecord(bucketHistory, k, raw, u); err != nil {
			return nil, seen, err
		}
		all = slices.Insert(all, 0, u)
	}
	return all, newest, nil
}

// EndedAfter returns this cluster's history entries that have ended after a time, oldest first.
func (p Past) EndedAfter(at string) ([]*model.Upgrade, error) {
	all, _, err := p.Since(string(historyKey(0))) // no entry has that key
	return slices.DeleteFunc(all, func(u *model.Upgrade) bool { return u.Ended <= at }), err
}

// HistoryItem finds an entry of View.History by run ID, or the latest run by upgrade ID. Both may be short.
func HistoryItem(all []model.Upgrade, id string) (u model.Upgrade, found bool) {
	i := slices.IndexFunc(all, func(u model.Upgrade) bool { return target.Is(id, u.RunID()) })
	if i < 0 {
		i = slices.IndexFunc(all, func(u model.Upgrade) bool { return target.Is(id, u.ID) })
	}
	if i < 0 {
		return u, false
	}
	return all[i], true
}
