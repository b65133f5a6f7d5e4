package fsm

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"
)

// commands applies commands in sequence to its own records and returns their answers.
type commands struct {
	t     testing.TB
	path  string
	db    *bolt.DB
	table Table
	next  uint64
}

func newCommands(t testing.TB) *commands {
	t.Helper()
	c := &commands{t: t, path: filepath.Join(t.TempDir(), "records.db"), table: NewTable(), next: 1}
	c.reopen()
	t.Cleanup(func() { c.db.Close() })
	return c
}

func (c *commands) reopen() {
	c.t.Helper()
	if c.db != nil {
		if err := c.db.Close(); err != nil {
			c.t.Fatal(err)
		}
	}
	db, err := bolt.Open(c.path, 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		c.t.Fatal(err)
	}
	c.db = db
	err = db.Update(func(tx *bolt.Tx) error {
		var errs []error
		for _, name := range Buckets() {
			_, err := tx.CreateBucketIfNotExists(name)
			errs = append(errs, err)
		}
		return errors.Join(errs...)
	})
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *commands) View(f func(*View) error) error {
	return c.db.View(func(tx *bolt.Tx) error { return f(NewView(tx)) })
}

func (c *commands) digest() (digest string) {
	c.t.Helper()
	if err := c.View(func(v *View) (err error) { digest, err = v.Digest(); return err }); err != nil {
		c.t.Fatal(err)
	}
	return digest
}

// give applies a command, and fails the test on a fault.
func (c *commands) give(command Command) (a Answer) {
	c.t.Helper()
	err := c.db.Update(func(tx *bolt.Tx) (err error) {
		if a, err = c.table.Apply(tx, c.next, command.Encode()); err != nil {
			return err
		}
		return PutPosition(tx, Position{Index: c.next, Term: 1})
	})
	if err != nil {
		c.t.Fatal(err)
	}
	c.next++
	return a
}

func (c *commands) do(op Op, body any) error {
	c.t.Helper()
	return c.give(New(op, body)).Err()
}

func (c *commands) must(op Op, body any) {
	c.t.Helper()
	if err := c.do(op, body); err != nil {
		c.t.Fatalf("%s: %v", op, err)
	}
}

func TestRequestID_SortsByTime(t *testing.T) {
	before := ""
	for at := time.Unix(1, 0); at.Year() < 2500; at = at.Add(at.Sub(time.Unix(0, 0))) {
		id := requestID(at)
		if id <= before || id == requestID(at) {
			t.Errorf("IDs %s and %s are out of order, or not unique", id, before)
		}
		before = id
	}
}
