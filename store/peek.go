package store

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// Peek returns what the records in dir say of a member, without the repairs and additions of Open. It returns the
// zero value if there are no records. The store must not be open.
func Peek(dir, member string) (r fsm.Recorded, err error) {
	state := filepath.Join(dir, stateDir)
	name, err := liveName(state)
	if err == nil {
		r, err = peekAt(filepath.Join(state, name, recordsFile), member)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return r, fmt.Errorf("open the store in %s: %w", dir, err)
	}
	return r, nil
}

func peekAt(path, member string) (r fsm.Recorded, err error) {
	if _, err := os.Stat(path); err != nil {
		return r, err
	}
	db, err := boltfile.Open(path)
	if err != nil {
		return r, err
	}
	err = db.View(func(tx *bolt.Tx) (err error) {
		r, err = fsm.NewView(tx).Recorded(member)
		return err
	})
	return r, errors.Join(err, db.Close())
}
