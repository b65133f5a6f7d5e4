package blob

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/internal/storetest"
)

// member stores packages and uploads in a directory, without records or a log.
type member struct {
	*Uploads
	t        *testing.T
	dir      string
	archives *Dir
}

func newMember(t *testing.T) *member {
	t.Helper()
	m := &member{t: t, dir: t.TempDir()}
	m.open()
	t.Cleanup(m.close)
	return m
}

func (m *member) open() {
	m.archives = NewDir(m.dir)
	m.Uploads = NewUploads(m.dir, m)
}

func (m *member) close() {
	m.t.Helper()
	if err := errors.Join(m.Uploads.Close(), m.archives.Close()); err != nil {
		m.t.Error(err)
	}
}

func (m *member) reopen() {
	m.t.Helper()
	m.close()
	m.open()
}

func (m *member) PlaceArchive(path, digest string) (bool, error) {
	return m.archives.Place(path, digest)
}

func (m *member) PutChunks(digest string, chunks []fsm.Chunk) error {
	return m.archives.Put(digest, chunks)
}

// take resumes or begins the upload of c.
func (m *member) take(c storetest.Archive) *Spool {
	m.t.Helper()
	p, err := m.Resume(c.Digest, int64(len(c.Bytes)))
	if err != nil {
		m.t.Fatal(err)
	}
	return p
}

func (s *member) wantPartial(c storetest.Archive, size int) {
	s.t.Helper()
	got, err := s.Partial(c.Digest)
	if err != nil || got.Size != int64(size) || got.Total != int64(len(c.Bytes)) {
		s.t.Fatalf("%d of %d bytes, %v; want %d of %d", got.Size, got.Total, err, size, len(c.Bytes))
	}
	read := make([]byte, size)
	if n, err := s.ReadPartial(c.Digest, read, 0); n != size || err != nil && err != io.EOF || !bytes.Equal(read, c.Bytes[:size]) {
		s.t.Fatalf("read %d bytes, %v; or the content differs", n, err)
	}
}

func fill(t *testing.T, p *Spool, b []byte) {
	t.Helper()
	if n, err := p.Write(b); n != len(b) || err != nil {
		t.Fatalf("wrote %d of %d: %v", n, len(b), err)
	}
}

func TestUpload_CrashKeepsStoredBatches(t *testing.T) {
	s, c := newMember(t), storetest.NewArchive(3*spoolBatch+5, 1)
	p := s.take(c)
	fill(t, p, c.Bytes[:2*spoolBatch-1])
	p.awaitBatch()
	s.files[c.Digest].spool = nil // simulates a crash: Close will not suspend it
	s.reopen()
	s.wantPartial(c, spoolBatch)

	p = s.take(c)
	fill(t, p, c.Bytes[spoolBatch:])
	if _, _, err := p.Finish(); err != nil { // then crash before Keep
		t.Fatal(err)
	}
	s.files[c.Digest].spool = nil
	s.reopen()
	s.wantPartial(c, len(c.Bytes))
	p = s.take(c)
	if p.Size() != int64(len(c.Bytes)) {
		t.Errorf("resumes at %d of %d", p.Size(), len(c.Bytes))
	}
	if digest, _, err := p.Finish(); digest != c.Digest || err != nil {
		t.Errorf("%s, %v", digest, err)
	}
}

// The last batch is stored in the background, after Write has returned.
func TestUpload_LastBatchFails(t *testing.T) {
	for name, end := range map[string]func(*Spool) error{
		"finish":  func(p *Spool) error { _, _, err := p.Finish(); return err },
		"suspend": (*Spool).Suspend,
	} {
		s, c := newMember(t), storetest.NewArchive(spoolBatch, 1)
		p := s.take(c)
		if err := putChunks(p.db, []fsm.Chunk{{Payload: []byte("in the way")}}); err != nil {
			t.Fatal(err)
		}
		fill(t, p, c.Bytes)
		if err := end(p); err == nil || !strings.Contains(err.Error(), "different bytes") {
			t.Errorf("%s: got %v, want the error of the batch", name, err)
		}
		if err := p.Drop(); err != nil {
			t.Error(err)
		}
	}
}
