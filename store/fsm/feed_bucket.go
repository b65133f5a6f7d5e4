package fsm

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	bolt "go.etcd.io/bbolt"
	bolterrors "go.etcd.io/bbolt/errors"
)

// This file is the change feed: the objects that each log entry created, updated or deleted.
//
// Recent changes are written in the same transaction as the records, so all members have the same
// feed, also after a restart or snapshot. The feed is outside the records' digest, so a version
// without it computes the same digest.

// ChangeAction is the kind of change to an object.
type ChangeAction string

const (
	Created ChangeAction = "create"
	Updated ChangeAction = "update"
	Deleted ChangeAction = "delete"
)

// Change describes one changed object.
type Change struct {
	Kind   string          `json:"kind"` // the API's name, such as profiles
	Action ChangeAction    `json:"action"`
	Key    string          `json:"key"`
	Detail json.RawMessage `json:"detail,omitempty"` // data that is not stored elsewhere
}

// FeedEntry lists the changes of one log entry.
type FeedEntry struct {
	Index   uint64   `json:"-"`
	At      string   `json:"at"`           // the proposer's wall clock
	By      string   `json:"by,omitempty"` // the user; "" for a member's own action
	Changes []Change `json:"changes"`
}

// Note adds a change to e. Changes to the same object are merged into their net effect, unless they have a
// Detail.
func (e *FeedEntry) Note(c Change) {
	i := slices.IndexFunc(e.Changes, func(o Change) bool { return o.Kind == c.Kind && o.Key == c.Key && o.Detail == nil })
	if i < 0 || c.Detail != nil {
		e.Changes = append(e.Changes, c)
		return
	}
	was := &e.Changes[i].Action
	switch {
	case *was == Created && c.Action == Deleted:
		e.Changes = slices.Delete(e.Changes, i, i+1)
	case *was == Deleted && c.Action == Created:
		*was = Updated
	case c.Action == Deleted:
		*was = Deleted
	}
}

const (
	feedKept     = 1 << 15 // changes retained; the oldest are dropped first
	feedTrimStep = 1 << 10 // trim only after this many new changes, since each trim writes an extra page
)

var (
	keyExtent = []byte("changes-extent")
	keyFeed   = []byte("changes")
)

// changeFeed is the change feed in a bucket. Position is the log position stored with the records. If that position
// changes without a call to Move, the feed has missed changes and starts over.
type changeFeed struct {
	Bucket   *bolt.Bucket
	Position []byte // starts with the index
}

// feedExtent is the range that a feed covers.
type feedExtent struct {
	since uint64 // the feed is complete for entries after this index
	total uint64 // changes since the feed began
}

func (e feedExtent) bytes(position []byte) []byte {
	raw := binary.BigEndian.AppendUint64(nil, e.since)
	return append(binary.BigEndian.AppendUint64(raw, e.total), position...)
}

// extent returns the feed's range. broken means that it has missed changes and must start over.
func (f changeFeed) extent() (e feedExtent, broken bool) {
	raw := f.Bucket.Get(keyExtent)
	if len(raw) < 16 || !bytes.Equal(raw[16:], f.Position) {
		return feedExtent{since: feedIndexOf(f.Position)}, true
	}
	return feedExtent{since: binary.BigEndian.Uint64(raw), total: binary.BigEndian.Uint64(raw[8:])}, false
}

// feedIndexOf returns the index at the start of a position or key.
func feedIndexOf(raw []byte) uint64 {
	if len(raw) < 8 {
		return 0
	}
	return binary.BigEndian.Uint64(raw)
}

// open returns the feed's bucket and range. It empties a broken feed first.
func (f changeFeed) open() (*bolt.Bucket, feedExtent, error) {
	e, broken := f.extent()
	if broken {
		if err := f.empty(); err != nil {
			return nil, e, err
		}
	}
	b, err := f.Bucket.CreateBucketIfNotExists(keyFeed)
	return b, e, err
}

func (f changeFeed) empty() error {
	err := f.Bucket.DeleteBucket(keyFeed)
	if err != nil && !errors.Is(err, bolterrors.ErrBucketNotFound) {
		return fmt.Errorf("empty the change feed: %w", err)
	}
	return nil
}

// Add appends the changes of one entry.
func (f changeFeed) Add(e FeedEntry) error {
	b, covered, err := f.open()
	if err != nil {
		return err
	}
	raw, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("write changes: %w", err)
	}
	before := covered.total / feedTrimStep
	covered.total += uint64(len(e.Changes))
	b.FillPercent = 1 // entries arrive in order
	if err := b.Put(sequence(e.Index), append(sequence(covered.total), raw...)); err != nil {
		return err
	}
	if covered.total/feedTrimStep > before {
		if covered.since, err = trimFeed(b, covered); err != nil {
			return err
		}
	}
	return f.Bucket.Put(keyExtent, covered.bytes(f.Position))
}

// trimFeed deletes the oldest entries, and returns the index of the last one deleted.
func trimFeed(b *bolt.Bucket, covered feedExtent) (since uint64, err error) {
	since = covered.since
	var old [][]byte
	c := b.Cursor()
	for k, raw := c.First(); k != nil && covered.total-feedIndexOf(raw) >= feedKept; k, raw = c.Next() {
		old = append(old, bytes.Clone(k))
	}
	for _, k := range old {
		if err := b.Delete(k); err != nil {
			return since, fmt.Errorf("forget old changes: %w", err)
		}
		since = feedIndexOf(k)
	}
	return since, nil
}

// Move tells the feed the new log position of the records. Call it before storing that position.
func (f changeFeed) Move(to []byte) error {
	_, covered, err := f.open()
	if err != nil {
		return err
	}
	return f.Bucket.Put(keyExtent, covered.bytes(to))
}

// Forget empties the feed, which starts over after index.
func (f changeFeed) Forget(index uint64) error {
	if err := f.empty(); err != nil {
		return err
	}
	return f.Bucket.Put(keyExtent, feedExtent{since: index}.bytes(f.Position))
}

// ErrForgotten is returned for changes that are no longer retained.
var ErrForgotten = errors.New("these changes are not kept any more")

// After returns the entries after index, oldest first. It stops once they hold at least limit changes.
func (f changeFeed) After(index uint64, limit int) (all []FeedEntry, err error) {
	covered, broken := f.extent()
	if index < covered.since {
		return nil, ErrForgotten
	}
	b := f.Bucket.Bucket(keyFeed)
	if broken || b == nil {
		return nil, nil
	}
	c, n := b.Cursor(), 0
	for k, raw := c.Seek(sequence(index + 1)); k != nil && n < limit; k, raw = c.Next() {
		e := FeedEntry{Index: feedIndexOf(k)}
		// Ignore fields that a later version has added.
		if err := json.Unmarshal(raw[8:], &e); err != nil {
			return nil, fmt.Errorf("read the changes of entry %d: %w", e.Index, err)
		}
		all, n = append(all, e), n+len(e.Changes)
	}
	return all, nil
}
