package store

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/store/fsm"
)

// take resumes or begins the upload of c.
func (s *member) take(c archive) *blob.Spool {
	s.t.Helper()
	p, err := s.Uploads().Resume(c.Digest, int64(len(c.Bytes)))
	if err != nil {
		s.t.Fatal(err)
	}
	return p
}

func (s *member) wantPartial(c archive, size int) {
	s.t.Helper()
	got, err := s.Uploads().Partial(c.Digest)
	if err != nil || got.Size != int64(size) || got.Total != int64(len(c.Bytes)) {
		s.t.Fatalf("%d of %d bytes, %v; want %d of %d", got.Size, got.Total, err, size, len(c.Bytes))
	}
	read := make([]byte, size)
	if n, err := s.Uploads().ReadPartial(c.Digest, read, 0); n != size || err != nil && err != io.EOF || !bytes.Equal(read, c.Bytes[:size]) {
		s.t.Fatalf("read %d bytes, %v; or the content differs", n, err)
	}
}

func fill(t *testing.T, p *blob.Spool, b []byte) {
	t.Helper()
	if n, err := p.Write(b); n != len(b) || err != nil {
		t.Fatalf("wrote %d of %d: %v", n, len(b), err)
	}
}

func TestUpload_SuspendAndResume(t *testing.T) {
	size := 2*batch + fsm.ChunkSize + 7
	for _, cuts := range [][]int{{1}, {fsm.ChunkSize}, {fsm.ChunkSize + 1, fsm.ChunkSize + 2}, {batch}, {batch - 1, batch + 1, 2*batch + fsm.ChunkSize + 6}, {size}} {
		s, c := newMember(t), newArchive(size, 1)
		at := 0
		for _, cut := range cuts {
			p := s.take(c)
			if p.Size() != int64(at) {
				t.Fatalf("%v: resumes at %d, want %d", cuts, p.Size(), at)
			}
			fill(t, p, c.Bytes[at:cut])
			if err := errors.Join(p.Suspend(), p.Suspend(), p.Drop()); err != nil {
				t.Fatal(err)
			}
			at = cut
			s.wantPartial(c, at)
			s.reopen()
			s.wantPartial(c, at)
		}
		p := s.take(c)
		fill(t, p, c.Bytes[at:])
		if digest, n, err := p.Finish(); digest != c.Digest || n != int64(size) || err != nil {
			t.Fatalf("%v: %s, %d bytes, %v", cuts, digest, n, err)
		}
		if err := p.Keep(); err != nil {
			t.Fatal(err)
		}
		s.wantArchive(c)
		if left, err := s.Uploads().Partials(); err != nil || len(left) > 0 {
			t.Errorf("%v: left %v, %v", cuts, left, err)
		}
		s.mustCommit(configAt(1, "n1"), commandAt(2, c.announceCommand()))
		s.reopen()
		s.wantArchive(c)
	}
}

func TestUpload_SuspendedOnClose(t *testing.T) {
	s, c := newMember(t), newArchive(batch, 1)
	p := s.take(c)
	fill(t, p, c.Bytes[:batch-3])
	s.reopen()
	if _, err := p.Write([]byte{1}); err == nil {
		t.Error("Write succeeded after Close")
	}
	s.wantPartial(c, batch-3)
}

func TestUpload_SingleWriter(t *testing.T) {
	s, c := newMember(t), newArchive(batch+5, 1)
	p := s.take(c)
	fill(t, p, c.Bytes)
	if _, err := s.Uploads().Resume(c.Digest, 0); !errors.Is(err, blob.ErrBusy) {
		t.Errorf("second Resume: %v", err)
	}
	if err := s.Uploads().DropPartial(c.Digest); !errors.Is(err, blob.ErrBusy) {
		t.Errorf("DropPartial of an active upload: %v", err)
	}
	for end := time.Now().Add(time.Minute); time.Now().Before(end); time.Sleep(time.Millisecond) { // the batch is stored in the background
		if got, _ := s.Uploads().Partial(c.Digest); got.Size > 0 {
			break
		}
	}
	s.wantPartial(c, batch) // only the synced part
	if err := p.Suspend(); err != nil {
		t.Fatal(err)
	}
	s.wantPartial(c, batch+5)
	if err := errors.Join(s.Uploads().DropPartial(c.Digest), s.Uploads().DropPartial(c.Digest)); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Uploads().Partial(c.Digest); !errors.Is(err, fsm.ErrNotFound) {
		t.Errorf("after drop: %v", err)
	}
}

func TestPartials_OldestFirst(t *testing.T) {
	s := newMember(t)
	a, b := newArchive(3, 1), newArchive(4, 2)
	for _, c := range []archive{a, b} {
		p := s.take(c)
		fill(t, p, c.Bytes)
		if err := p.Suspend(); err != nil {
			t.Fatal(err)
		}
	}
	day := time.Now().Add(-24 * time.Hour)
	if err := os.Chtimes(filepath.Join(s.state, "partial-"+b.Digest+".db"), day, day); err != nil {
		t.Fatal(err)
	}
	all, err := s.Uploads().Partials()
	if err != nil || len(all) != 2 || all[0].Digest != b.Digest || all[0].Touched.After(day.Add(time.Second)) || all[1].Digest != a.Digest {
		t.Errorf("%+v, %v", all, err)
	}
	for _, bad := range []string{"", "..", a.Digest[1:]} {
		if _, err := s.Uploads().Resume(bad, 1); err == nil {
			t.Errorf("%q was accepted as a digest", bad)
		}
	}
}
