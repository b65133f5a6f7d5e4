package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"sync"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/store/boltfile"
)

// The code in wal*.go is a write-ahead log of numbered entries. A batch of any size costs one write and one
// sync.
//
// An entry survives a crash once Append has returned. A torn write is recognized, and was never
// acknowledged. Any other corruption is an error.

// wal is a write-ahead log. It allows one writer at a time, and concurrent readers.
type wal struct {
	dir string
	// mustRotate is set if the last write failed or was torn by a crash, so that nothing is appended after
	// that write. Only the writer uses the field.
	mustRotate bool

	mu          sync.RWMutex // guards the fields below
	segments    []*segment   // oldest first
	places      map[uint64]walPlace
	first, last uint64 // 0 if the log is empty
}

// walEntry is a numbered log entry.
type walEntry struct {
	Index uint64
	Data  []byte
}

// walPlace is the location of an entry on disk.
type walPlace struct {
	in   *segment
	at   int64
	size int
	sum  uint32
}

// Frame kinds: the first byte of every payload except the segment header.
const (
	kindEntries = 'e' // index 8 | length 4 | data, for each
	kindCut     = 'c' // from 8 | to 8

	walEntryHead = 8 + 4
)

// Home returns the log's home: the name that was passed to createWAL or Begin.
func (l *wal) Home() (string, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.tail().begin.Home, nil
}

// Ends returns the lowest and highest index, or zeros if the log is empty.
func (l *wal) Ends() (first, last uint64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.first, l.last
}

// Get returns an entry's data, or nil if it does not exist.
func (l *wal) Get(index uint64) ([]byte, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	p, ok := l.places[index]
	if !ok {
		return nil, nil
	}
	data := make([]byte, p.size)
	if _, err := p.in.file.ReadAt(data, p.at); err != nil {
		return nil, err
	}
	return data, p.check(index, data)
}

func (p walPlace) check(index uint64, data []byte) error {
	if crcOf(data) != p.sum {
		return boltfile.Damaged(p.in.path, fmt.Sprintf("entry %d is corrupt", index))
	}
	return nil
}

// All calls each for every entry in order. It reads whole segments. each must not retain the data or call the
// log.
func (l *wal) All(each func(walEntry) error) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	var read *segment
	var content []byte
	for i := l.first; i != 0 && i <= l.last; i++ {
		p := l.places[i]
		if p.in != read {
			read, content = p.in, make([]byte, p.in.size)
			if _, err := read.file.ReadAt(content, 0); err != nil {
				return err
			}
		}
		data := content[p.at : p.at+int64(p.size)]
		if err := p.check(i, data); err != nil {
			return err
		}
		if err := each(walEntry{Index: i, Data: data}); err != nil {
			return err
		}
	}
	return nil
}

// Append adds entries durably and atomically. An entry replaces an existing one with the same index.
func (l *wal) Append(entries []walEntry) error {
	size := 1
	next := l.last + 1
	for i, e := range entries {
		if l.last == 0 && i == 0 {
			next = e.Index
		}
		if e.Index > next || e.Index < l.first || e.Index == 0 {
			return fmt.Errorf("write log entry %d: the log holds entries %d to %d, and would have a gap", e.Index, l.first, next-1)
		}
		next = max(next, e.Index+1)
		size += walEntryHead + len(e.Data)
	}
	b := append(make([]byte, frameHeadSize, frameSize(size)), kindEntries)
	for _, e := range entries {
		b = binary.BigEndian.AppendUint64(b, e.Index)
		b = append(binary.BigEndian.AppendUint32(b, uint32(len(e.Data))), e.Data...)
	}
	return l.write(b)
}

// Cut removes the entries in [from, to]. The range must include one end of the log.
func (l *wal) Cut(from, to uint64) error {
	from, to = max(from, l.first), min(to, l.last)
	if from > to || l.last == 0 {
		return nil
	}
	if from > l.first && to < l.last {
		return fmt.Errorf("delete log entries %d to %d: the log holds entries %d to %d, and would have a gap", from, to, l.first, l.last)
	}
	b := append(make([]byte, frameHeadSize, frameSize(17)), kindCut)
	b = binary.BigEndian.AppendUint64(b, from)
	if err := l.write(binary.BigEndian.AppendUint64(b, to)); err != nil {
		return err
	}
	return l.trim()
}

// Begin empties the log, and sets the name that Home returns.
func (l *wal) Begin(home string) error {
	if err := l.rotate(segmentHeader{Home: home}); err != nil {
		return err
	}
	l.mu.Lock()
	l.places, l.first, l.last = map[uint64]walPlace{}, 0, 0
	for _, s := range l.segments {
		s.live = 0
	}
	l.mu.Unlock()
	return l.trim()
}

// Close closes the files. It is idempotent.
func (l *wal) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	var errs []error
	for _, s := range l.segments {
		if err := s.file.Close(); !errors.Is(err, os.ErrClosed) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func (l *wal) tail() *segment { return l.segments[len(l.segments)-1] }

// write appends a frame durably and applies it to the index. b starts with space for the frame header.
func (l *wal) write(b []byte) error {
	if s := l.tail(); l.mustRotate || s.size >= segmentSize {
		if err := l.rotate(segmentHeader{Home: s.begin.Home, Before: s.size}); err != nil {
			return err
		}
	}
	s := l.tail()
	at, payload := s.size+frameHeadSize, b[frameHeadSize:]
	l.mustRotate = true
	frame := s.salt.frame(b)
	if err := s.write(frame); err != nil {
		return err
	}
	l.mustRotate = false
	l.mu.Lock()
	defer l.mu.Unlock()
	s.size += int64(len(frame))
	return l.applyFrame(s, payload, at)
}

// rotate starts a new segment. After a failure the file may exist anyway, so the next write rotates again and
// replaces it.
func (l *wal) rotate(begin segmentHeader) error {
	l.mustRotate = true
	next, err := createSegment(l.dir, l.tail().number+1, begin)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.segments, l.mustRotate = append(l.segments, next), false
	return nil
}

// trim removes the oldest segments, stopping at the first one that has a live entry. Each removal is synced
// before the next, because a gap between segments counts as damage.
func (l *wal) trim() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.segments) > 1 && l.segments[0].live == 0 {
		oldest := l.segments[0]
		if err := durable.Remove(oldest.path); err != nil {
			return err
		}
		l.segments = l.segments[1:]
		if err := oldest.file.Close(); err != nil {
			return err
		}
	}
	return nil
}
