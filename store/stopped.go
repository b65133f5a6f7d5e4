package store

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/raftlog"
)

// StoppedError reports that the store has stopped, because a log entry or a snapshot's records
// could not be read or written. Guessing or skipping would make the records diverge. A version that
// can read the entry continues from there.
type StoppedError struct {
	Index  uint64 `json:"index"`
	Reason string `json:"reason"`

	// Digest is the entry's fsm.EntryDigest, or "" if no entry caused the stop. It is not stored,
	// since the entry is in the log.
	Digest string `json:"-"`

	disk     bool // the entry is valid, but the disk failed
	damaged  bool // Reason is from a DamagedError, and includes the remedy
	replaced bool // see raftlog.ErrReplaced and ErrOutvoted
	again    bool // ErrOutvoted occurred again after a recent resync
}

func (e *StoppedError) Error() string {
	return fmt.Sprintf("stopped at log entry %d: %s", e.Index, e.Reason)
}

// Remedy describes what the operator should do, or what the member does automatically.
func (e *StoppedError) Remedy() string {
	switch {
	case e.replaced:
		return "this member copies the records of the others automatically"
	case e.again:
		return "test its memory and its disk; then " + ResyncHint
	case e.damaged:
		return "this member does not continue automatically"
	case e.disk:
		return "this member continues automatically when its disk accepts writes again"
	}
	remedy := "install a version on this member that can read the entry"
	if e.Digest != "" {
		remedy += fmt.Sprintf("; if no version can, and there is no leader: "+
			"on a majority of the members run `theseusd repair --skip %d --digest %s` and restart them (docs/recovery.md)", e.Index, e.Digest)
	}
	return remedy
}

func isDamage(err error) bool { return errors.As(err, new(*boltfile.DamagedError)) }

// Fault returns a *StoppedError once the store has stopped, and nil before.
func (s *Store) Fault() error { return s.progress.fault() }

// Stopped returns a channel that is closed when the store stops.
func (s *Store) Stopped() <-chan struct{} { return s.progress.halted }

func (s *Store) stop(stop *StoppedError) {
	s.slog.Error("store stopped", "index", stop.Index, "reason", stop.Reason, "remedy", stop.Remedy())
	s.progress.halt(stop)
	// If the disk is failing, recording the stop fails too, and the next start finds the problem again.
	err := s.current.update(func(tx *bolt.Tx) error { return putStop(tx, stop) })
	if err != nil {
		s.slog.Error("could not record that the store stopped", "error", err)
	}
}

// DiskRecovered returns nil if a disk error stopped the store and the disk now accepts writes again, so that
// a restart would succeed. It can be polled.
func (s *Store) DiskRecovered() error {
	var stop *StoppedError
	if !errors.As(s.Fault(), &stop) || !stop.disk {
		return errors.New("the store was not stopped by the disk")
	}
	err := s.current.update(func(tx *bolt.Tx) error { return putStop(tx, stop) })
	if !errors.Is(err, boltfile.ErrLost) {
		return err
	}
	other := filepath.Join(s.state, "written"+tmpSuffix) // after a failed sync, records.db accepts no writes until a restart
	return errors.Join(durable.WriteBytes(other, 0o600, make([]byte, os.Getpagesize())), durable.Remove(other))
}

// dryRun returns nil if entries can be applied, and discards their effect.
func (s *Store) dryRun(entries []Entry) error {
	err := s.current.change(func(tx *bolt.Tx) (bool, error) {
		if err := applyIn(tx, s.table, entries, make([]fsm.Answer, len(entries)), new(int)); err != nil {
			return false, err
		}
		return false, errDryRun
	})
	if errors.Is(err, errDryRun) {
		return nil
	}
	return err
}

// errDryRun rolls a transaction back.
var errDryRun = errors.New("just trying")

// retryStopped resumes a store that stopped in an earlier process, if the failing entry can now be applied,
// as by a newer version. Otherwise the store stays stopped.
func (s *Store) retryStopped() error {
	var stop *StoppedError
	err := s.view(func(tx *bolt.Tx) (err error) {
		stop, err = stopIn(tx)
		return err
	})
	if err != nil || stop == nil {
		return err
	}
	entries, err := pendingIn(s.log, s.Applied(), stop.Index)
	if err == nil {
		err = s.dryRun(entries)
	}
	if err != nil {
		still := &StoppedError{Index: stop.Index, Reason: err.Error(), Digest: digestAt(stop.Index, entries), damaged: isDamage(err)}
		s.slog.Error("the store is still stopped", "index", still.Index, "reason", err, "remedy", still.Remedy())
		s.progress.halt(still)
		return nil
	}
	s.slog.Info("the store resumed at the entry where it stopped", "index", stop.Index)
	return s.current.update(func(tx *bolt.Tx) error { return fsm.Meta(tx).Delete(keyStop) })
}

// digestAt returns fsm.EntryDigest of the entry at index, or "" for a configuration.
func digestAt(index uint64, entries []Entry) string {
	for _, e := range entries {
		if e.Index == index && e.Config == nil {
			return fsm.EntryDigest(e.Data)
		}
	}
	return ""
}

// pendingIn returns the log's commands in the range (after, through].
func pendingIn(log *raftlog.Log, after, through uint64) ([]Entry, error) {
	logs, err := log.Pending(after, through)
	var entries []Entry
	for _, l := range logs {
		entries = append(entries, Entry{Index: l.Index, Term: l.Term, Data: l.Data})
	}
	return entries, err
}

// ErrOutvoted is the reason for a stop when a majority of voters has different records at the same
// index.
var ErrOutvoted = errors.New("its records differ from those of a majority of the members")

// ResyncHint tells an operator how to resync a member from the leader.
const ResyncHint = "make an empty file named resync in its data directory and restart it: it sets its records aside and copies those of the leader"

// Outvoted stops the store because its records at index differ from the majority's. If again is true, a
// recent resync did not help, and the member does not resync again until an operator asks for it.
func (s *Store) Outvoted(index uint64, again bool) {
	stop := &StoppedError{Index: index, Reason: ErrOutvoted.Error(), replaced: !again, again: again}
	s.slog.Error("store stopped", "index", index, "reason", stop.Reason, "remedy", stop.Remedy())
	s.progress.halt(stop)
}

// AwaitsPerson reports whether only an operator can recover the stopped store.
func (s *Store) AwaitsPerson() bool {
	var stop *StoppedError
	return errors.As(s.Fault(), &stop) && (stop.again || stop.damaged)
}

// Replaced reports whether the store stopped because the others' records override its own
// (raftlog.ErrReplaced or ErrOutvoted).
func (s *Store) Replaced() bool {
	var stop *StoppedError
	return errors.As(s.Fault(), &stop) && stop.replaced
}

// haltReplaced stops the store. It does not persist the stop, because the same entry arrives again after a
// restart.
func (s *Store) haltReplaced(index uint64) {
	stop := &StoppedError{Index: index, Reason: raftlog.ErrReplaced.Error(), replaced: true}
	s.slog.Error("store stopped", "index", stop.Index, "reason", stop.Reason)
	s.progress.halt(stop)
}

// haltDamaged stops the store at the first read of damaged records. Otherwise a leader, which reads the
// records before each write, would refuse every write but remain the leader. If the damage is found during
// Open, Open returns an error instead.
func (s *Store) haltDamaged(err error) {
	if !isDamage(err) || s.progress == nil || s.Fault() != nil {
		return
	}
	s.slog.Error("store stopped", "reason", err)
	s.progress.halt(&StoppedError{Index: s.Applied(), Reason: err.Error(), damaged: true})
}
