package replay

import (
	"errors"
	"fmt"
	"os"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// Copy is a standalone copy of the records.
type Copy struct{ db *boltfile.File }

// Open opens a file written by Store.Copy, possibly by another version. Changes are not synced, since a copy
// need not survive a crash.
func Open(path string) (*Copy, error) {
	if _, err := os.Stat(path); err != nil {
		return nil, fmt.Errorf("open copy of the records: %w", err)
	}
	db, err := boltfile.OpenScratch(path)
	if err != nil {
		return nil, err
	}
	if err := boltfile.MakeBuckets(db, fsm.Buckets()...); err != nil {
		return nil, errors.Join(err, db.Close())
	}
	return &Copy{db: db}, nil
}

// New creates empty records.
func New(path string) (*Copy, error) {
	if err := boltfile.Create(path); err != nil {
		return nil, fmt.Errorf("create records: %w", err)
	}
	return Open(path)
}

// Close closes the copy and leaves the file.
func (c *Copy) Close() error { return c.db.Close() }

// View reads the copy.
func (c *Copy) View(f func(*fsm.View) error) error {
	return c.db.View(func(tx *bolt.Tx) error { return f(fsm.NewView(tx)) })
}

// Index returns the index of the last log entry that the copy reflects.
func (c *Copy) Index() (index uint64, err error) {
	err = c.View(func(v *fsm.View) error {
		index = v.Index()
		return nil
	})
	return index, err
}

// Digest returns the copy's View.Digest.
func (c *Copy) Digest() (digest string, err error) {
	return fsm.Read(c, (*fsm.View).Digest)
}

// Check returns an error unless this version can decode every record.
func (c *Copy) Check() error { return c.View((*fsm.View).Check) }

// Try applies one command of every type that this version knows, each in a transaction that is rolled back. A
// refused command is fine; Try returns an error for the first one that cannot be applied at all.
func (c *Copy) Try() error {
	table := fsm.NewTable()
	for _, command := range table.Samples() {
		if err := c.try(table, command); err != nil {
			return fmt.Errorf("try %s: %w", command.Op, err)
		}
	}
	return nil
}

func (c *Copy) try(table fsm.Table, command fsm.Command) error {
	err := c.db.Update(func(tx *bolt.Tx) error {
		if _, err := table.Apply(tx, fsm.PositionIn(tx).Index+1, command.Encode()); err != nil {
			return err
		}
		return errRollback
	})
	if errors.Is(err, errRollback) {
		return nil
	}
	return err
}

// Rehearse calls f with a rehearsal, which is valid only during the call.
func (c *Copy) Rehearse(f func(*fsm.Rehearsal) error) error {
	err := c.db.Update(func(tx *bolt.Tx) error {
		if err := f(fsm.NewTable().Rehearse(tx)); err != nil {
			return err
		}
		return errRollback
	})
	if errors.Is(err, errRollback) {
		return nil
	}
	return err
}

// errRollback rolls back a transaction.
var errRollback = errors.New("just trying")
