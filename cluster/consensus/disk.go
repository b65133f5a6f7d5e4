package consensus

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/raftlog"
)

// Log is what raft keeps on a member's disk: entries, the term and the vote.
type Log interface {
	raft.LogStore
	raft.MonotonicLogStore
	raft.StableStore
}

// Disk is the log as raft sees it. It remembers whether the last write was
// kept: a member that cannot append is not ready (S31). What counts is raft's own
// write, not one that is made to find out.
type Disk struct {
	Log
	dir   string          // where the disk is, for people
	life  context.Context // ends with the node
	wake  chan struct{}   // has room for one: the state below has changed
	quiet *quiet          // of a leader, until there is more in the log

	records       appliedIndex
	voteTerm      uint64        // of the vote that raft's main loop is storing
	failedAppends atomic.Uint64 // counts the appends and cuts of a tail that have failed

	// term is held while a term is saved: raft may save one for a heartbeat and
	// one for an election at once, and the later one must stay.
	term sync.Mutex

	// mu is held to read or change what follows.
	mu       sync.Mutex
	barred   bool          // nothing is taken before the member is admitted
	append   error         // of the last append; nil when it was kept
	save     error         // of the last term or vote
	unusable chan struct{} // closed while one of them is set
}

// newDisk is one that is barred if the member has yet to be admitted.
// appliedIndex tells the index that the records are at.
type appliedIndex interface{ Applied() uint64 }

func newDisk(life context.Context, l Log, dir string, barred bool, records appliedIndex) *Disk {
	return &Disk{Log: l, records: records, dir: dir, life: life, barred: barred, wake: make(chan struct{}, 1), quiet: newQuiet(life, l.LastIndex), unusable: make(chan struct{})}
}

// errBarred is what a log answers that may not take part yet.
var errBarred = errors.New("the Raft log of this member is missing: it accepts nothing and does not vote until the others have removed its vote")

// Admit has the log take entries and votes.
func (d *Disk) Admit() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.barred = false
}

// Voteless reports whether the log takes neither entries nor votes.
func (d *Disk) Voteless() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.barred
}

// Raft's keys in the stable store: keyCurrentTerm and keyLastVoteTerm in raft.go.
const (
	keyTerm     = "CurrentTerm"
	keyVoteTerm = "LastVoteTerm"
)

// saveAgain is how long a term that was not kept waits for the next try.
const saveAgain = 250 * time.Millisecond

// StoreLogs appends entries, and notes whether they were kept.
func (d *Disk) StoreLogs(logs []*raft.Log) error {
	if d.Voteless() {
		return errBarred
	}
	d.quiet.stir() // what is held back is out of the way when the entries are to be sent
	defer d.quiet.stir()
	return d.noteAppend(d.Log.StoreLogs(logs))
}

// DeleteRange removes entries. A tail that cannot be cut blocks every append, so that failure counts
// as one of an append. A compaction that fails blocks nothing, and is only reported to its caller.
func (d *Disk) DeleteRange(from, to uint64) error {
	err := d.Log.DeleteRange(from, to)
	if err == nil || to <= d.records.Applied() || errors.Is(err, raftlog.ErrReplaced) { // the store reports the last itself
		return err
	}
	return d.noteAppend(err)
}

func (d *Disk) noteAppend(err error) error {
	if err != nil {
		d.failedAppends.Add(1)
	} else {
		d.note(&d.save, nil) // a failed vote is not tried again
	}
	return d.note(&d.append, err)
}

// StoreLog is StoreLogs of one.
func (d *Disk) StoreLog(log *raft.Log) error { return d.StoreLogs([]*raft.Log{log}) }

// Set stores the candidate of a vote, and then its term. Raft writes the term first: after a failure
// in between, the previous candidate would get the new term's vote, whatever its log.
func (d *Disk) Set(key, value []byte) error {
	if d.Voteless() {
		return errBarred
	}
	err := d.Log.Set(key, value)
	if err == nil {
		err = d.Log.SetUint64([]byte(keyVoteTerm), d.voteTerm)
	}
	return d.note(&d.save, err)
}

// SetUint64 keeps a term, or holds the term of a vote for Set. Raft panics when it cannot save
// its term, so the term is tried again until it is kept. Raft waits that
// long: the member takes part in no election, and nothing is lost.
func (d *Disk) SetUint64(key []byte, value uint64) error {
	if string(key) == keyVoteTerm {
		d.voteTerm = value
		return nil
	}
	d.term.Lock()
	defer d.term.Unlock()
	for {
		if now, err := d.Log.GetUint64(key); err == nil && now >= value {
			return nil
		}
		if d.note(&d.save, d.Log.SetUint64(key, value)) == nil {
			return nil
		}
		select {
		case <-time.After(saveAgain):
		case <-d.life.Done():
			runtime.Goexit() // the only way out of raft here that is no panic; it is being shut down
		}
	}
}

// note remembers in which how a write ended.
func (d *Disk) note(which *error, err error) error {
	if errors.Is(err, boltfile.ErrClosed) {
		return err
	}
	if err != nil {
		err = &writeError{dir: d.dir, cause: err}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	was := d.failure()
	*which = err
	switch is := d.failure(); {
	case was == nil && is != nil:
		close(d.unusable)
	case was != nil && is == nil:
		d.unusable = make(chan struct{})
	case fmt.Sprint(was) == fmt.Sprint(is):
		return err
	}
	d.signal()
	return err
}

// signal sends a value to Woken.
func (d *Disk) signal() {
	select {
	case d.wake <- struct{}{}:
	default:
	}
}

// failure is called with mu held.
func (d *Disk) failure() error {
	if d.append != nil {
		return d.append
	}
	return d.save
}

// Failure is why the log takes nothing, with what to do, or nil.
func (d *Disk) Failure() error {
	_, failure := d.state()
	return failure
}

// Woken gets a value after Failure or Raft.NotAppending has changed.
func (d *Disk) Woken() <-chan struct{} { return d.wake }

// state is a channel that is closed as soon as the log takes nothing, and why it
// takes nothing, or nil.
func (d *Disk) state() (unusable <-chan struct{}, failure error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.unusable, d.failure()
}
