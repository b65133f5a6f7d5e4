// Package changes is the change feed: the objects that each log entry created, updated or deleted.
//
// Recent changes are written in the same transaction as the records, so all members have the same
// feed, also after a restart or snapshot. The feed is outside the records' digest, so a version
// without it computes the same digest.
package changes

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

// Action is what became of an object.
type Action string

const (
	Create Action = "create"
	Update Action = "update"
	Delete Action = "delete"
)

// Change is one object that changed.
type Change struct {
	Kind   string          `json:"kind"` // as the API calls it, such as profiles
	Action Action          `json:"action"`
	Key    string          `json:"key"`
	Detail json.RawMessage `json:"detail,omitempty"` // of what is on record nowhere else
}

// Entry is what one entry of the log changed.
type Entry struct {
	Index   uint64   `json:"-"`
	At      string   `json:"at"`           // the proposer's wall clock
	By      string   `json:"by,omitempty"` // the user; "": a member by itself
	Changes []Change `json:"changes"`
}

// Note adds a change to those of the same entry. An object is named once, with what became of
// it in all.
func (e *Entry) Note(c Change) {
	i := slices.IndexFunc(e.Changes, func(o Change) bool { return o.Kind == c.Kind && o.Key == c.Key && o.Detail == nil })
	if i < 0 || c.Detail != nil {
		e.Changes = append(e.Changes, c)
		return
	}
	was := &e.Changes[i].Action
	switch {
	case *was == Create && c.Action == Delete:
		e.Changes = slices.Delete(e.Changes, i, i+1)
	case *was == Delete && c.Action == Create:
		*was = Update
	case c.Action == Delete:
		*was = Delete
	}
}

const (
	kept     = 1 << 15 // changes; the oldest go first
	trimStep = 1 << 10 // so many more before they go: each time costs a page more
)

var (
	keyExtent = []byte("changes-extent")
	keyFeed   = []byte("changes")
)

// Feed is the changes that are kept in a bucket. Position is where in the log the records are,
// as it is kept: whoever moves it without the feed has changed records that are not in it.
type Feed struct {
	Bucket   *bolt.Bucket
	Position []byte // its index first
}

// extent is what a feed has.
type extent struct {
	since uint64 // all that the entries after this index changed is here
	total uint64 // changes since the feed began
}

func (e extent) bytes(position []byte) []byte {
	raw := binary.BigEndian.AppendUint64(nil, e.since)
	return append(binary.BigEndian.AppendUint64(raw, e.total), position...)
}

// extent reports broken for a feed that misses changes: it has to begin anew.
func (f Feed) extent() (e extent, broken bool) {
	raw := f.Bucket.Get(keyExtent)
	if len(raw) < 16 || !bytes.Equal(raw[16:], f.Position) {
		return extent{since: indexOf(f.Position)}, true
	}
	return extent{since: binary.BigEndian.Uint64(raw), total: binary.BigEndian.Uint64(raw[8:])}, false
}

// indexOf is the index that a position, or a key, begins with.
func indexOf(raw []byte) uint64 {
	if len(raw) < 8 {
		return 0
	}
	return binary.BigEndian.Uint64(raw)
}

// open is the bucket of the changes, which is emptied if the feed is broken.
func (f Feed) open() (*bolt.Bucket, extent, error) {
	e, broken := f.extent()
	if broken {
		if err := f.empty(); err != nil {
			return nil, e, err
		}
	}
	b, err := f.Bucket.CreateBucketIfNotExists(keyFeed)
	return b, e, err
}

func (f Feed) empty() error {
	err := f.Bucket.DeleteBucket(keyFeed)
	if err != nil && !errors.Is(err, bolterrors.ErrBucketNotFound) {
		return fmt.Errorf("empty the change feed: %w", err)
	}
	return nil
}

// Add adds what an entry changed.
func (f Feed) Add(e Entry) error {
	b, has, err := f.open()
	if err != nil {
		return err
	}
	raw, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("write changes: %w", err)
	}
	before := has.total / trimStep
	has.total += uint64(len(e.Changes))
	b.FillPercent = 1 // they come in order
	if err := b.Put(key(e.Index), append(key(has.total), raw...)); err != nil {
		return err
	}
	if has.total/trimStep > before {
		if has.since, err = trim(b, has); err != nil {
			return err
		}
	}
	return f.Bucket.Put(keyExtent, has.bytes(f.Position))
}

func key(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }

// trim forgets the oldest, and returns the last index that it has forgotten.
func trim(b *bolt.Bucket, has extent) (since uint64, err error) {
	since = has.since
	var old [][]byte
	c := b.Cursor()
	for k, raw := c.First(); k != nil && has.total-indexOf(raw) >= kept; k, raw = c.Next() {
		old = append(old, bytes.Clone(k))
	}
	for _, k := range old {
		if err := b.Delete(k); err != nil {
			return since, fmt.Errorf("forget old changes: %w", err)
		}
		since = indexOf(k)
	}
	return since, nil
}

// Move notes that the records are at another position. Call it before that changes.
func (f Feed) Move(to []byte) error {
	_, has, err := f.open()
	if err != nil {
		return err
	}
	return f.Bucket.Put(keyExtent, has.bytes(to))
}

// Forget has the feed begin anew behind an index.
func (f Feed) Forget(index uint64) error {
	if err := f.empty(); err != nil {
		return err
	}
	return f.Bucket.Put(keyExtent, extent{since: index}.bytes(f.Position))
}

// ErrForgotten is returned for changes that are not kept any more.
var ErrForgotten = errors.New("these changes are not kept any more")

// After is what the entries after an index changed, the oldest first: as many as have limit
// changes, and one at least.
func (f Feed) After(index uint64, limit int) (all []Entry, err error) {
	has, broken := f.extent()
	if index < has.since {
		return nil, ErrForgotten
	}
	b := f.Bucket.Bucket(keyFeed)
	if broken || b == nil {
		return nil, nil
	}
	c, n := b.Cursor(), 0
	for k, raw := c.Seek(key(index + 1)); k != nil && n < limit; k, raw = c.Next() {
		e := Entry{Index: indexOf(k)}
		// A later version may say more, which is left out.
		if err := json.Unmarshal(raw[8:], &e); err != nil {
			return nil, fmt.Errorf("read the changes of entry %d: %w", e.Index, err)
		}
		all, n = append(all, e), n+len(e.Changes)
	}
	return all, nil
}
