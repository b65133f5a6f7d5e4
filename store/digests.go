package store

import (
	"errors"
	"slices"
	"sync"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

const (
	digestsKept          = 8
	maxConcurrentDigests = 2 // further digest requests are ignored; the requester repeats them
)

// digests holds the records' digests at the latest marks. A mark is an OpStateDigest entry in the log.
type digests struct {
	current *current
	quit    chan struct{} // closed when the store closes

	mu      sync.Mutex // guards the fields below
	ended   bool
	running int
	wanted  uint64 // the index at which WantDigest requested a digest
	known   map[uint64]string
	order   []uint64
}

func newDigests(c *current) *digests {
	return &digests{current: c, quit: make(chan struct{}), known: map[uint64]string{}}
}

// upToMark returns how many entries go into one transaction. The transaction ends after an OpStateDigest or
// at the wanted index, so that the records can be read as of that index.
func upToMark(entries []Entry, wanted uint64) (n int, mark bool) {
	for i, e := range entries {
		if e.Index == wanted || e.Config == nil && fsm.IsMark(e.Data) {
			return i + 1, true
		}
	}
	return len(entries), false
}

// ErrPassed is returned when the records are already past the requested index.
var ErrPassed = errors.New("the records are at a later index than the requested one")

// WantDigest requests a digest of the records at an index, without an OpStateDigest in the log. The
// computation starts at once if the records are at that index, or else when Apply reaches it. DigestAt
// returns the result. Only one index can be pending.
func (s *Store) WantDigest(index uint64) error {
	s.digests.want(index)
	switch at := s.Applied(); {
	case at < index:
		return nil
	case at > index:
		return ErrPassed
	}
	tx, err := s.current.records()
	if err != nil {
		return err
	}
	// Apply commits before it advances Applied, so compare the index again inside the transaction.
	if err := tx.Look(func(tx *bolt.Tx) error { return notPast(tx, index) }); err != nil {
		tx.End()
		return err
	}
	if !s.digests.begin() {
		tx.End()
		return nil
	}
	s.digests.take(tx, index)
	return nil
}

func notPast(tx *bolt.Tx, index uint64) error {
	if fsm.PositionIn(tx).Index > index {
		return ErrPassed
	}
	return nil
}

// want sets the wanted index. It discards an earlier digest at that index, since the file may have changed.
func (d *digests) want(index uint64) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.wanted = index
	delete(d.known, index)
}

func (d *digests) wantedIndex() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.wanted
}

// takeNow starts computing the digest of the records at index. Later entries are applied meanwhile. It is
// called from Apply, the only writer.
func (d *digests) takeNow(index uint64) {
	if !d.begin() {
		return
	}
	tx, err := d.current.records()
	if err != nil {
		d.end(index, "")
		return
	}
	d.take(tx, index)
}

// take computes the digest of the records in tx in a goroutine, then closes tx.
func (d *digests) take(tx *boltfile.Reader, index uint64) {
	go func() {
		defer tx.End()
		var sum string
		err := tx.Look(func(tx *bolt.Tx) (err error) {
			sum, err = fsm.NewView(tx).DigestUntil(d.quit)
			return err
		})
		if err != nil {
			d.current.log.Warn("could not compute the digest of the records", "index", index, "error", err)
			sum = ""
		}
		d.end(index, sum)
	}()
}

func (d *digests) begin() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.ended || d.running == maxConcurrentDigests {
		return false
	}
	d.running++
	return true
}

func (d *digests) end(index uint64, sum string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.running--
	if sum == "" {
		return
	}
	d.known[index] = sum
	if slices.Contains(d.order, index) {
		return
	}
	d.order = append(d.order, index)
	if len(d.order) > digestsKept {
		delete(d.known, d.order[0])
		d.order = d.order[1:]
	}
}

// close cancels running digests and prevents new ones.
func (d *digests) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.ended {
		d.ended = true
		close(d.quit)
	}
}

// DigestAt returns the records' digest at a recent index for which one was requested, if this member has
// finished computing it.
func (s *Store) DigestAt(index uint64) (digest string, known bool) {
	s.digests.mu.Lock()
	defer s.digests.mu.Unlock()
	digest, known = s.digests.known[index]
	return digest, known
}

// Digest returns View.Digest of the current records.
func (s *Store) Digest() (digest string, err error) {
	return fsm.Read(s, (*fsm.View).Digest)
}
