package store

import (
	"errors"
	"fmt"
	"sync"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/fsm"
)

// trials tests entries on the leader before they enter the log, by applying them and rolling back.
// An entry that cannot be applied would stop every member. A trial needs the same write lock as
// Apply, so all waiting entries are tried in one batch.
type trials struct {
	current *current
	table   fsm.Table

	mu      sync.Mutex // guards waiting
	waiting []*trial
}

type trial struct {
	data  []byte
	ended chan error // receives one result
}

// ErrUnfit is returned for an entry that would stop every member.
var ErrUnfit = errors.New("it cannot be applied")

// Try returns nil if a proposed entry can be applied to the current records. Otherwise it returns ErrUnfit,
// or the error that keeps the records from being written. A command that would be refused, such as with a
// conflict, can still be applied.
func (s *Store) Try(data []byte) error {
	if fsm.IsChunk(data) {
		return nil // a chunk changes no record
	}
	one := &trial{data: data, ended: make(chan error, 1)}
	if s.trials.join(one) {
		s.trials.run()
	}
	return <-one.ended
}

// run tries all entries that are waiting once it has the write lock.
func (t *trials) run() {
	var all []*trial
	try := func(tx *bolt.Tx) (bool, error) {
		if all == nil {
			all = t.take()
		}
		at := fsm.PositionIn(tx).Index
		for len(all) > 0 {
			at++
			if err := t.table.Try(tx, at, all[0].data); err != nil {
				return false, err
			}
			all[0].ended <- nil
			all = all[1:]
		}
		return false, errDryRun
	}
	for all == nil || len(all) > 0 {
		err := t.current.change(try)
		if errors.Is(err, errDryRun) {
			return
		}
		if all == nil { // the records cannot be written at all
			for _, one := range t.take() {
				one.ended <- err
			}
			return
		}
		// all[0] failed, and the rollback discarded its effects. The remaining entries get a new transaction.
		if !isDamage(err) {
			err = fmt.Errorf("%w: %w", ErrUnfit, err)
		}
		all[0].ended <- err
		all = all[1:]
	}
}

// join queues a trial, and reports whether it is the first in the queue. If so, the caller runs the batch.
func (t *trials) join(one *trial) (first bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.waiting = append(t.waiting, one)
	return len(t.waiting) == 1
}

func (t *trials) take() []*trial {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := t.waiting
	t.waiting = nil
	return all
}
