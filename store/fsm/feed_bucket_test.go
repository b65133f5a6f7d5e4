package fsm

import (
	"errors"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
	bolt "go.etcd.io/bbolt"
)

// records is a bucket with a feed and a position.
type records struct {
	t  *testing.T
	db *bolt.DB
	at []byte
}

func newRecords(t *testing.T) *records {
	t.Helper()
	db, err := bolt.Open(filepath.Join(t.TempDir(), "feed.db"), 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return &records{t: t, db: db, at: changesPosition(0)}
}

func changesPosition(index uint64) []byte { return append(sequence(index), sequence(1)...) }

func (r *records) do(f func(changeFeed) error) {
	r.t.Helper()
	err := r.db.Update(func(tx *bolt.Tx) error {
		b, err := tx.CreateBucketIfNotExists([]byte("meta"))
		if err != nil {
			return err
		}
		return f(changeFeed{Bucket: b, Position: r.at})
	})
	if err != nil {
		r.t.Fatal(err)
	}
}

// apply adds the entries from..to, each with the given number of changes.
func (r *records) apply(from, to uint64, objects int) {
	r.t.Helper()
	r.do(func(f changeFeed) error {
		for i := from; i <= to; i++ {
			if err := f.Add(FeedEntry{Index: i, Changes: make([]Change, objects)}); err != nil {
				return err
			}
		}
		return f.Move(changesPosition(to))
	})
	r.at = changesPosition(to)
}

// after returns the indexes of the entries that changeFeed.After returns.
func (r *records) after(index uint64, limit int) (all []uint64, err error) {
	r.t.Helper()
	r.do(func(f changeFeed) error {
		var entries []FeedEntry
		entries, err = f.After(index, limit)
		for _, e := range entries {
			all = append(all, e.Index)
		}
		return nil
	})
	return all, err
}

func (r *records) expect(after uint64, limit int, want []uint64, wantErr error) {
	r.t.Helper()
	got, err := r.after(after, limit)
	if !errors.Is(err, wantErr) || !cmp.Equal(got, want) {
		r.t.Errorf("after %d, limit %d: got %v %v, want %v %v", after, limit, got, err, want, wantErr)
	}
}

func TestFeed_AfterReturnsLaterEntries(t *testing.T) {
	r := newRecords(t)
	r.expect(0, 10, nil, nil)
	r.apply(3, 6, 2)
	r.expect(0, 100, []uint64{3, 4, 5, 6}, nil)
	r.expect(0, 3, []uint64{3, 4}, nil)
	r.expect(4, 3, []uint64{5, 6}, nil)
	r.expect(6, 3, nil, nil)
	r.expect(99, 3, nil, nil)
}

func TestFeed_TrimsOldest(t *testing.T) {
	r := newRecords(t)
	const each = feedTrimStep / 2
	last := uint64(feedKept/each + 10)
	r.apply(1, last, each)
	r.expect(0, 1, nil, ErrForgotten)
	r.expect(8, 1, nil, ErrForgotten)
	r.expect(10, 1, []uint64{11}, nil)
	r.expect(last-1, 1, []uint64{last}, nil)
}

// The feed starts over after a gap, which occurs if a release without the feed has applied entries.
func TestFeed_RestartsAfterGap(t *testing.T) {
	r := newRecords(t)
	r.apply(1, 5, 1)
	r.at = changesPosition(8)
	r.expect(5, 1, nil, ErrForgotten)
	r.expect(8, 1, nil, nil)
	r.apply(9, 9, 1)
	r.expect(7, 1, nil, ErrForgotten)
	r.expect(8, 9, []uint64{9}, nil)
}

func TestNote_MergesActions(t *testing.T) {
	for _, c := range []struct {
		did  []ChangeAction
		want []ChangeAction
	}{
		{[]ChangeAction{Created, Updated}, []ChangeAction{Created}},
		{[]ChangeAction{Updated, Updated}, []ChangeAction{Updated}},
		{[]ChangeAction{Updated, Deleted}, []ChangeAction{Deleted}},
		{[]ChangeAction{Deleted, Created}, []ChangeAction{Updated}},
		{[]ChangeAction{Created, Deleted}, nil},
	} {
		var e FeedEntry
		var got []ChangeAction
		for _, action := range c.did {
			e.Note(Change{Kind: "profiles", Action: action, Key: "p"})
		}
		for _, one := range e.Changes {
			got = append(got, one.Action)
		}
		if !cmp.Equal(got, c.want) {
			t.Errorf("%v: got %v, want %v", c.did, got, c.want)
		}
	}
}
