package raftlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/store/boltfile"
)

// createWAL creates an empty log in an existing, empty directory.
func createWAL(dir, home string) (*wal, error) {
	s, err := createSegment(dir, 1, segmentHeader{Home: home})
	if err != nil {
		return nil, err
	}
	return &wal{dir: dir, segments: []*segment{s}, places: map[uint64]walPlace{}}, nil
}

// openWAL opens the log in dir. It returns a *boltfile.DamagedError if the log is corrupt.
func openWAL(dir string) (l *wal, err error) {
	l = &wal{dir: dir, places: map[uint64]walPlace{}}
	if err := l.open(); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}

func (l *wal) open() error {
	numbers, err := segmentNumbers(l.dir)
	if err != nil {
		return err
	}
	for _, number := range numbers {
		s, err := openSegment(l.dir, number)
		if err != nil {
			return err
		}
		if l.segments = append(l.segments, s); s.begin.Before == 0 {
			if err := l.trim(); err != nil { // no entry is loaded yet, so this removes all older segments
				return err
			}
		}
	}
	if len(l.segments) == 0 {
		return boltfile.Damaged(l.dir, "it contains no log segment")
	}
	if err := l.read(); err != nil {
		return err
	}
	// A killed process may have left entries only in the page cache, and Raft assumes that all entries are
	// durable.
	if err := l.tail().sync(); err != nil {
		return err
	}
	return l.trim()
}

// segmentNumbers returns the numbers of the segments in dir, in order.
func segmentNumbers(dir string) (numbers []int, err error) {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, os.ErrNotExist) {
		return nil, boltfile.Damaged(dir, "it is missing")
	}
	for _, e := range entries { // sorted by name, and so by number
		number := 0
		if _, err := fmt.Sscanf(e.Name(), "%d.wal", &number); err == nil && segmentPath(dir, number) == filepath.Join(dir, e.Name()) {
			numbers = append(numbers, number)
		}
	}
	return numbers, err
}

// read indexes the entries of all segments.
func (l *wal) read() error {
	for i, s := range l.segments {
		limit := int64(0)
		if i < len(l.segments)-1 {
			next := l.segments[i+1]
			if next.number != s.number+1 {
				return boltfile.Damaged(segmentPath(l.dir, s.number+1), "it is missing")
			}
			limit = next.begin.Before
		}
		data, err := s.readData()
		if err == nil {
			l.mustRotate, err = s.scan(data, limit, func(payload []byte, at int64) error { return l.applyFrame(s, payload, at) })
		}
		if err != nil {
			return err
		}
	}
	l.first, l.last = 0, 0
	for i := range l.places {
		if l.last = max(l.last, i); l.first == 0 || i < l.first {
			l.first = i
		}
	}
	if l.last != 0 && uint64(len(l.places)) != l.last-l.first+1 {
		return boltfile.Damaged(l.dir, fmt.Sprintf("entries are missing between %d and %d", l.first, l.last))
	}
	return nil
}

var errFrame = errors.New("unknown or malformed record")

// applyFrame updates the index from a frame in s, given the payload and its offset. During openWAL, a frame that
// cuts the log may refer to missing entries, whose segments were already deleted.
func (l *wal) applyFrame(s *segment, payload []byte, at int64) error {
	if len(payload) == 17 && payload[0] == kindCut {
		l.forget(binary.BigEndian.Uint64(payload[1:]), binary.BigEndian.Uint64(payload[9:]))
		return nil
	}
	if len(payload) == 0 || payload[0] != kindEntries {
		return errFrame
	}
	for from := 1; from < len(payload); {
		if len(payload) < from+walEntryHead {
			return errFrame
		}
		index, size := binary.BigEndian.Uint64(payload[from:]), int(binary.BigEndian.Uint32(payload[from+8:]))
		from += walEntryHead
		if len(payload) < from+size {
			return errFrame
		}
		l.place(index, walPlace{in: s, at: at + int64(from), size: size, sum: crcOf(payload[from : from+size])})
		from += size
	}
	return nil
}

func (l *wal) place(index uint64, p walPlace) {
	if old, ok := l.places[index]; ok {
		old.in.live--
	}
	p.in.live++
	l.places[index] = p
	if l.last = max(l.last, index); l.first == 0 {
		l.first = index
	}
}

func (l *wal) forget(from, to uint64) {
	for i := from; i <= to; i++ {
		if p, ok := l.places[i]; ok {
			p.in.live--
			delete(l.places, i)
		}
	}
	switch {
	case from <= l.first && to >= l.last:
		l.first, l.last = 0, 0
	case from <= l.first:
		l.first = to + 1
	default:
		l.last = from - 1
	}
}
