package store

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// incoming is a snapshot being received. It is unpacked as it arrives, into a temporary directory.
type incoming struct {
	state string
	name  string
	meta  raft.SnapshotMeta

	pipe   *io.PipeWriter
	header streamHeader
	done   chan error
}

func receive(state string, meta raft.SnapshotMeta) (*incoming, error) {
	r := &incoming{state: state, name: generationName(meta.Index), meta: meta, done: make(chan error, 1)}
	if err := makeDir(filepath.Join(r.dir(), archivesDir)); err != nil {
		return nil, err
	}
	in, out := io.Pipe()
	r.pipe = out
	go func() {
		var err error
		r.header, err = unpack(in, r.dir())
		in.CloseWithError(err)
		r.done <- err
	}()
	return r, nil
}

func (r *incoming) dir() string { return filepath.Join(r.state, r.name+tmpSuffix) }

func (r *incoming) Write(p []byte) (int, error) { return r.pipe.Write(p) }

// finish completes the received directory of records and packages (a generation), and gives it its final
// name.
func (r *incoming) finish() (*arrival, error) {
	r.pipe.Close()
	err := <-r.done
	if err == nil {
		err = r.adopt()
	}
	if err != nil {
		return nil, errors.Join(err, os.RemoveAll(r.dir()))
	}
	return &arrival{name: r.name, meta: r.meta}, nil
}

func (r *incoming) adopt() error {
	if r.header.Index != r.meta.Index || r.header.Term != r.meta.Term {
		return fmt.Errorf("its header names entry %d in term %d, but its metadata names entry %d in term %d",
			r.header.Index, r.header.Term, r.meta.Index, r.meta.Term)
	}
	if err := adoptRecords(r.dir(), r.meta); err != nil {
		return err
	}
	for _, dir := range []string{filepath.Join(r.dir(), archivesDir), r.dir()} {
		if err := durable.SyncDir(dir); err != nil {
			return err
		}
	}
	return crash.Point("install-name", func() error {
		return durable.Rename(r.dir(), filepath.Join(r.state, r.name))
	})
}

// adoptRecords stores Raft's metadata in the received records. It returns an error unless this version can
// read them all.
func adoptRecords(dir string, meta raft.SnapshotMeta) error {
	db, err := boltfile.Open(filepath.Join(dir, recordsFile))
	if err != nil {
		return err
	}
	err = errors.Join(
		boltfile.MakeBuckets(db, fsm.Buckets()...),
		db.Update(func(tx *bolt.Tx) error { return adoptIn(tx, meta) }))
	return errors.Join(err, db.Close())
}

func adoptIn(tx *bolt.Tx, meta raft.SnapshotMeta) error {
	if err := fsm.Meta(tx).Delete(keyStop); err != nil {
		return err
	}
	if err := recordSnapshotIn(tx, meta); err != nil {
		return err
	}
	return fsm.NewView(tx).Check()
}

func (r *incoming) cancel() error {
	r.pipe.CloseWithError(errors.New("cancelled"))
	<-r.done
	return os.RemoveAll(r.dir())
}

// arrival is a fully received snapshot that waits for Restore. Raft passes it to Restore in place
// of the content.
type arrival struct {
	name string
	meta raft.SnapshotMeta
}

// Read always fails: the content is already in place.
func (a *arrival) Read([]byte) (int, error) {
	return 0, errors.New("a received snapshot can only be restored, not read")
}

// Close does nothing.
func (a *arrival) Close() error { return nil }

// arrivals holds the snapshots that were received but not yet restored.
type arrivals struct {
	mu  sync.Mutex
	all map[string]*arrival // by ID
}

func (a *arrivals) keep(one *arrival) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.all[one.meta.ID] = one
}

func (a *arrivals) get(id string) *arrival {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.all[id]
}

func (a *arrivals) forget(id string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.all, id)
}

// drop deletes a snapshot that could not be restored, to make space for the leader's next one. A snapshot
// that has already become the live generation is kept for the next start.
func (a *arrivals) drop(one *arrival, state string) error {
	live, err := liveName(state)
	if err != nil || live == one.name {
		return err
	}
	a.forget(one.meta.ID)
	return os.RemoveAll(filepath.Join(state, one.name))
}

// Restore implements raft.FSM. It makes a received snapshot the live state. Reads in progress finish on the
// old state.
func (s *Store) Restore(content io.ReadCloser) error {
	for {
		wrapper, wrapped := content.(raft.ReadCloserWrapper)
		if !wrapped {
			break
		}
		content = wrapper.WrappedReadCloser()
	}
	a, ok := content.(*arrival)
	if !ok {
		return fmt.Errorf("restore snapshot: %T did not come through the store", content)
	}
	if err := s.flip(a); err != nil {
		return fmt.Errorf("restore snapshot at %d: %w", a.meta.Index, errors.Join(err, s.arrived.drop(a, s.state)))
	}
	return nil
}

func (s *Store) flip(a *arrival) error {
	next, err := openGeneration(s.state, a.name)
	if err != nil {
		return err
	}
	err = crash.Point("install-flip", func() error { return pointTo(s.state, a.name) })
	if err != nil {
		return errors.Join(err, next.close())
	}
	s.arrived.forget(a.meta.ID)
	old := s.current.swap(next)
	s.progress.move(fsm.Position{Index: a.meta.Index, Term: a.meta.Term}, true, true)
	s.current.discard(old)
	return nil
}
