package store

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/raftlog"
)

// Options are optional settings for Open.
type Options struct {
	Log *slog.Logger // nil discards
}

// Store is one member's persistent state. Its methods are safe for concurrent use unless noted.
type Store struct {
	slog     *slog.Logger
	state    string // the directory of generations
	table    fsm.Table
	current  *current
	uploads  *blob.Uploads
	log      *raftlog.Log
	formats  *formats
	progress *progress
	digests  *digests
	arrived  arrivals
	trials   *trials
}

// Open opens or creates the store in dir, and recovers from any crash. Only one process can have it
// open.
func Open(dir string, o Options) (*Store, error) {
	s := &Store{slog: o.Log, state: filepath.Join(dir, stateDir), table: fsm.NewTable(), arrived: arrivals{all: map[string]*arrival{}}}
	if s.slog == nil {
		s.slog = slog.New(slog.DiscardHandler)
	}
	s.current = &current{log: s.slog}
	s.uploads, s.digests = blob.NewUploads(s.state, s.current), newDigests(s.current)
	s.trials = &trials{current: s.current, table: s.table}
	if err := s.open(dir); err != nil {
		return nil, errors.Join(fmt.Errorf("open the store in %s: %w", dir, err), s.Close())
	}
	return s, nil
}

func (s *Store) open(dir string) (err error) {
	if _, err := liveName(s.state); err != nil { // if CURRENT exists, the directory was already synced
		if err := makeDir(s.state); err != nil {
			return err
		}
	}
	// Open the log first: its bbolt lock keeps a second process from cleaning up here.
	if s.log, err = raftlog.Open(dir, s.current); err != nil {
		return err
	}
	used, err := s.log.Used()
	if err != nil {
		return err
	}
	gen, err := liveGeneration(s.state, !used)
	if err != nil {
		return err
	}
	s.current.swap(gen)
	err = s.view(func(tx *bolt.Tx) error {
		s.progress = newProgress(fsm.PositionIn(tx))
		return nil
	})
	if err != nil {
		return err
	}
	s.log.Guard(s.progress.position, s.haltReplaced)
	if err := s.recover(gen); err != nil {
		return err
	}
	s.formats = &formats{log: s.log, slog: s.slog}
	_ = s.view(func(tx *bolt.Tx) error { s.formats.refresh(tx); return nil })
	s.formats.use()
	if err := fsm.FaultyServe(s.current.update); err != nil {
		return err
	}
	return s.retryStopped()
}

// Close waits for readers and outgoing snapshots, and closes the store. Shut Raft down first. Close
// is idempotent.
func (s *Store) Close() error {
	if s.progress != nil {
		s.progress.end()
	}
	s.digests.close()
	err := errors.Join(s.uploads.Close(), s.current.close())
	if s.log != nil {
		err = errors.Join(err, s.log.Close())
	}
	return err
}

// Applied returns the index of the last applied entry.
func (s *Store) Applied() uint64 { return s.progress.position().Index }

// WaitApplied waits until the entry at index is applied. It fails if ctx is done, or the store is
// stopped (StoppedError) or closed.
func (s *Store) WaitApplied(ctx context.Context, index uint64) error {
	return s.progress.wait(ctx, index)
}

// Changed returns a channel that is closed at the next change of the records. Get it before
// reading, so that no change is missed.
func (s *Store) Changed() <-chan struct{} { return s.progress.change() }

// Steered is like Changed, but ignores changes to user data.
func (s *Store) Steered() <-chan struct{} { return s.progress.steer() }

// View calls f once with a consistent view of the records. f must not retain the view.
func (s *Store) View(f func(*fsm.View) error) error {
	return s.view(func(tx *bolt.Tx) error { return f(fsm.NewView(tx)) })
}

func (s *Store) view(f func(*bolt.Tx) error) (err error) {
	defer func() { s.haltDamaged(err) }()
	tx, err := s.current.records()
	if err != nil {
		return err
	}
	defer tx.End()
	return tx.Look(f)
}

// Gate returns an error unless every member of the cluster can read the entry. To learn whether the entry can
// also be applied, use Try.
func (s *Store) Gate(data []byte, cluster model.Cluster) error { return s.table.Gate(data, cluster) }

// Log returns this member's Raft log. Only one Raft instance may use it at a time.
func (s *Store) Log() *raftlog.Log { return s.log }
