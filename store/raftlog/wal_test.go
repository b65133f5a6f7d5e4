package raftlog

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/store/boltfile"
)

func entry(index uint64, size int) walEntry {
	return walEntry{Index: index, Data: bytes.Repeat([]byte{byte(index)}, size)}
}

func created(t *testing.T, entries ...walEntry) *wal {
	t.Helper()
	l, err := createWAL(t.TempDir(), "home")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	for _, e := range entries {
		if err := l.Append([]walEntry{e}); err != nil {
			t.Fatal(err)
		}
	}
	return l
}

// written returns the path and the valid content of the last segment.
func (l *wal) written(t *testing.T) (path string, data []byte) {
	t.Helper()
	s := l.tail()
	data, err := os.ReadFile(s.path)
	if err != nil {
		t.Fatal(err)
	}
	return s.path, data[:s.size]
}

// scanTail scans data as if it were the last segment, and returns the last index.
func (l *wal) scanTail(data []byte) (last uint64, err error) {
	s := &segment{path: "it", salt: l.tail().salt}
	s.size = int64(firstAt + frameSize(len(s.salt.payload(data[firstAt:]))))
	other := &wal{places: map[uint64]walPlace{}}
	_, err = s.scan(data, 0, func(payload []byte, at int64) error { return other.applyFrame(s, payload, at) })
	return other.last, err
}

// without returns a copy of data with [from, to) zeroed, followed by zeros.
func without(data []byte, from, to int) []byte {
	data = append(bytes.Clone(data), make([]byte, 2*sector)...)
	clear(data[from:to])
	return data
}

// A disk may lose whole sectors, and some file systems truncate at any byte.
func TestScan_DropsTornWrite(t *testing.T) {
	l := created(t, entry(1, 100), entry(2, 200))
	_, before := l.written(t)
	if err := l.Append([]walEntry{entry(3, 300), entry(4, 700), entry(5, 1)}); err != nil {
		t.Fatal(err)
	}
	_, after := l.written(t)
	for n := len(before); n < len(after); n++ {
		for _, data := range [][]byte{after[:n], without(after, n, len(after))} {
			if last, err := l.scanTail(data); last != 2 || err != nil {
				t.Errorf("cut at byte %d of %d: the log ends at %d, %v", n, len(after), last, err)
			}
		}
	}
	for at := len(before) / sector * sector; at < len(after); at += sector {
		if last, err := l.scanTail(without(after, max(at, len(before)), min(at+sector, len(after)))); last != 2 || err != nil {
			t.Errorf("the sector at byte %d is lost: the log ends at %d, %v", at, last, err)
		}
	}
}

func TestScan_DetectsCorruption(t *testing.T) {
	l := created(t, entry(1, 300), entry(2, 900), entry(3, 700))
	_, whole := l.written(t)
	begun := int(l.places[1].at) - frameHeadSize - 1 - walEntryHead
	last := int(l.places[3].at) - frameHeadSize - 1 - walEntryHead
	refused := func(what string, data []byte) {
		if _, err := l.scanTail(data); !errors.As(err, new(*boltfile.DamagedError)) {
			t.Errorf("%s: %v", what, err)
		}
	}
	for at := begun; at < len(whole); at++ {
		data := without(whole, 0, 0)
		if data[at] ^= 0x55; data[at] != 0 {
			refused(fmt.Sprintf("byte %d has changed", at), data)
		}
	}
	for at := sector; at+sector < last; at += sector {
		refused(fmt.Sprintf("the sector at byte %d, which was synced, is lost", at), without(whole, at, at+sector))
	}
}

func reopened(t *testing.T, l *wal) *wal {
	t.Helper()
	err := l.Close()
	if err == nil {
		l, err = openWAL(l.dir)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func (l *wal) want(t *testing.T, first, last uint64) {
	t.Helper()
	next := first
	err := l.All(func(e walEntry) error {
		if data, err := l.Get(e.Index); err != nil || e.Index != next || !bytes.Equal(data, e.Data) || !bytes.Equal(data, entry(next, len(data)).Data) {
			return fmt.Errorf("entry %d, %.20x, %.20x, %v, want entry %d", e.Index, e.Data, data, err, next)
		}
		next++
		return nil
	})
	if from, to := l.Ends(); from != first || to != last || err != nil || last != 0 && next != last+1 {
		t.Errorf("the log is from %d to %d, %v, want %d to %d", from, to, err, first, last)
	}
}

func TestAppend_RotatesAfterTornWrite(t *testing.T) {
	l := created(t, entry(1, 300))
	_, before := l.written(t)
	if err := l.Append([]walEntry{entry(2, 9000)}); err != nil {
		t.Fatal(err)
	}
	path, after := l.written(t)
	if err := os.WriteFile(path, without(after, len(before)+sector, len(before)+3*sector), 0o600); err != nil {
		t.Fatal(err)
	}
	for last := range uint64(4) {
		l = reopened(t, l)
		l.want(t, 1, last+1)
		if err := l.Append([]walEntry{entry(last+2, 100)}); err != nil {
			t.Fatal(err)
		}
	}
	if len(l.segments) != 2 {
		t.Errorf("there are %d segments", len(l.segments))
	}
}

func TestCut_FreesSegments(t *testing.T) {
	l := created(t)
	const size = segmentSize / 4
	for i := range uint64(14) {
		if err := l.Append([]walEntry{entry(i+1, size)}); err != nil {
			t.Fatal(err)
		}
	}
	files := func() int {
		all, err := os.ReadDir(l.dir)
		if err != nil {
			t.Fatal(err)
		}
		return len(all)
	}
	many := files()
	if err := errors.Join(l.Cut(0, 9), l.Cut(13, 30), l.Append([]walEntry{entry(13, 5)})); err != nil {
		t.Fatal(err)
	}
	l.want(t, 10, 13)
	l = reopened(t, l)
	l.want(t, 10, 13)
	if few := files(); many < 4 || few > 3 || few >= many {
		t.Errorf("%d files, then %d", many, few)
	}
	if err := l.Begin("another"); err != nil {
		t.Fatal(err)
	}
	l = reopened(t, l)
	l.want(t, 0, 0)
	if home, _ := l.Home(); home != "another" || files() != 1 {
		t.Errorf("home is %s, %d files", home, files())
	}
}

func TestOpen_IncompleteLog(t *testing.T) {
	for name, corrupt := range map[string]func(dir string) error{
		"a segment is missing":     func(dir string) error { return os.Remove(segmentPath(dir, 2)) },
		"a segment is shorter":     func(dir string) error { return os.Truncate(segmentPath(dir, 2), segmentSize/2) },
		"the directory is missing": os.RemoveAll,
		"a header is invalid":      func(dir string) error { return os.WriteFile(segmentPath(dir, 2), []byte("theseus1"), 0o600) },
		"the last one is empty":    func(dir string) error { return os.Truncate(segmentPath(dir, 4), 0) },
	} {
		t.Run(name, func(t *testing.T) {
			l := created(t)
			for i := range uint64(13) {
				if err := l.Append([]walEntry{entry(i+1, segmentSize/4)}); err != nil {
					t.Fatal(err)
				}
			}
			if err := errors.Join(l.Close(), corrupt(l.dir)); err != nil {
				t.Fatal(err)
			}
			if _, err := openWAL(l.dir); !errors.As(err, new(*boltfile.DamagedError)) || !strings.Contains(err.Error(), l.dir) {
				t.Errorf("got %v", err)
			}
		})
	}
}

// This test is for the race detector.
func TestAll_ConcurrentAppend(t *testing.T) {
	l := created(t, entry(1, 100))
	ended := make(chan error)
	go func() {
		var err error
		for i := uint64(2); i <= 50 && err == nil; i++ {
			err = l.Append([]walEntry{entry(i, 100)})
		}
		ended <- err
	}()
	for {
		select {
		case err := <-ended:
			if err != nil {
				t.Error(err)
			}
			l.want(t, 1, 50)
			return
		default:
			if err := l.All(func(walEntry) error { return nil }); err != nil {
				t.Fatal(err)
			}
		}
	}
}
