package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"sync/atomic"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/boltfile"
)

// entries is the storage of the log's entries: a bucket in raft.db, or wal files. Only one goroutine may
// change it at a time.
type entries interface {
	// Home returns the generation (one directory of records) that the entries belong to, or "" if none was
	// ever set.
	Home() (string, error)
	Ends() (first, last uint64)
	// Get returns an entry, or nil if it does not exist.
	Get(index uint64) ([]byte, error)
	// All calls each for every entry in order. each must not retain the data or change the log.
	All(each func(walEntry) error) error
	Append(entries []walEntry) error
	Cut(from, to uint64) error
	// Begin empties the log and sets its generation.
	Begin(home string) error
}

// bucket stores entries in raft.db, the format that every release can read.
type bucket struct {
	db          *boltfile.File
	first, last atomic.Uint64
}

// errMoved is returned once the entries have moved to wal files. The log must be reopened.
var errMoved = errors.New("the log's entries have moved: restart this member")

func openBucket(db *boltfile.File) (*bucket, error) {
	b := &bucket{db: db}
	err := boltfile.MakeBuckets(db, bucketLog)
	if err == nil {
		err = b.loadEnds()
	}
	return b, err
}

// loadEnds reads the first and last index after a change. It needs its own transaction: in one that has
// emptied several leaves, bbolt's Cursor.Last loops forever (prev in cursor.go).
func (b *bucket) loadEnds() error {
	return b.view(func(in *bolt.Bucket) error {
		first, last := ends(in)
		b.first.Store(first)
		b.last.Store(last)
		return nil
	})
}

func ends(in *bolt.Bucket) (first, last uint64) {
	c := in.Cursor()
	low, _ := c.First()
	high, _ := c.Last()
	return indexOf(low), indexOf(high)
}

func (b *bucket) view(f func(*bolt.Bucket) error) error { return b.db.View(inLog(f)) }

func (b *bucket) change(f func(*bolt.Bucket) error) error {
	if err := b.db.Update(inLog(f)); err != nil {
		return err
	}
	return b.loadEnds()
}

func inLog(f func(*bolt.Bucket) error) func(*bolt.Tx) error {
	return func(tx *bolt.Tx) error {
		in := tx.Bucket(bucketLog)
		if in == nil {
			return errMoved
		}
		return f(in)
	}
}

func (b *bucket) Home() (home string, err error) {
	err = b.db.View(func(tx *bolt.Tx) error {
		home = string(tx.Bucket(bucketAbout).Get(keyHome))
		return nil
	})
	return home, err
}

func (b *bucket) Ends() (first, last uint64) { return b.first.Load(), b.last.Load() }

func (b *bucket) Get(index uint64) (data []byte, err error) {
	err = b.view(func(in *bolt.Bucket) error {
		data = bytes.Clone(in.Get(indexKey(index)))
		return nil
	})
	return data, err
}

func (b *bucket) All(each func(walEntry) error) error {
	return b.view(func(in *bolt.Bucket) error {
		return in.ForEach(func(k, v []byte) error { return each(walEntry{Index: indexOf(k), Data: v}) })
	})
}

func (b *bucket) Append(entries []walEntry) error {
	return b.change(func(in *bolt.Bucket) error {
		in.FillPercent = 1 // entries arrive in order
		_, end := ends(in)
		for _, e := range entries {
			if end != 0 && e.Index > end+1 {
				return fmt.Errorf("write log entry %d: it would leave a gap, because the log ends at entry %d", e.Index, end)
			}
			if err := in.Put(indexKey(e.Index), e.Data); err != nil {
				return err
			}
			end = max(end, e.Index)
		}
		return nil
	})
}

func (b *bucket) Cut(from, to uint64) error {
	return b.change(func(in *bolt.Bucket) error {
		var keys [][]byte // collect first, since deleting moves the cursor
		c := in.Cursor()
		for k, _ := c.Seek(indexKey(from)); k != nil && indexOf(k) <= to; k, _ = c.Next() {
			keys = append(keys, bytes.Clone(k))
		}
		for _, k := range keys {
			if err := in.Delete(k); err != nil {
				return err
			}
		}
		return nil
	})
}

func (b *bucket) Begin(home string) error {
	err := b.db.Update(func(tx *bolt.Tx) error {
		if err := tx.DeleteBucket(bucketLog); err != nil {
			return err
		}
		if _, err := tx.CreateBucket(bucketLog); err != nil {
			return err
		}
		return tx.Bucket(bucketAbout).Put(keyHome, []byte(home))
	})
	if err != nil {
		return err
	}
	return b.loadEnds()
}

func indexKey(index uint64) []byte { return binary.BigEndian.AppendUint64(nil, index) }

func indexOf(key []byte) uint64 {
	if key == nil {
		return 0
	}
	return binary.BigEndian.Uint64(key)
}
