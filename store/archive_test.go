package store

import (
	"bytes"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/theseusd/theseus/store/fsm"
)

func TestArchive_ReadAt(t *testing.T) {
	s, c := newMember(t), newArchive(2*fsm.ChunkSize+100, 1)
	if err := s.current.PutChunks(c.Digest, c.Chunks()); err != nil {
		t.Fatal(err)
	}
	s.wantArchive(c)
	a, err := s.Archive(c.Digest)
	if err != nil {
		t.Fatal(err)
	}
	for _, off := range []int{0, 1, fsm.ChunkSize - 1, fsm.ChunkSize, 2*fsm.ChunkSize + 99} {
		got, err := io.ReadAll(io.NewSectionReader(a, int64(off), int64(len(c.Bytes))))
		if err != nil || !bytes.Equal(got, c.Bytes[off:]) {
			t.Errorf("from %d: %d bytes, %v", off, len(got), err)
		}
	}
	if n, err := a.ReadAt(make([]byte, 1), int64(len(c.Bytes))); n != 0 || err != io.EOF {
		t.Errorf("at the end: %d, %v", n, err)
	}
}

func TestArchive_MissingChunk(t *testing.T) {
	s, c := newMember(t), newArchive(3*fsm.ChunkSize, 1)
	chunks := c.Chunks()
	if err := s.current.PutChunks(c.Digest, []fsm.Chunk{chunks[0], chunks[2]}); err != nil {
		t.Fatal(err)
	}
	a, err := s.Archive(c.Digest)
	if err != nil {
		t.Fatal(err)
	}
	n, err := a.ReadAt(make([]byte, len(c.Bytes)), 0)
	if n != fsm.ChunkSize || err == nil || !strings.Contains(err.Error(), "chunk 1 is missing") {
		t.Errorf("read %d bytes, %v", n, err)
	}
}

func TestPutChunks_RejectsOverwrite(t *testing.T) {
	s, c, other := newMember(t), newArchive(100, 1), newArchive(100, 2)
	if err := s.current.PutChunks(c.Digest, c.Chunks()); err != nil {
		t.Fatal(err)
	}
	if err := s.current.PutChunks(c.Digest, c.Chunks()); err != nil {
		t.Errorf("the same bytes again: %v", err)
	}
	if err := s.current.PutChunks(c.Digest, other.Chunks()); err == nil {
		t.Error("a chunk with different bytes was accepted")
	}
	s.wantArchive(c)
}

func TestStoreLogs_SkipsStoredChunk(t *testing.T) {
	s, c := newMember(t), newArchive(fsm.ChunkSize, 1)
	if err := s.current.PutChunks(c.Digest, c.Chunks()); err != nil {
		t.Fatal(err)
	}
	before := s.archiveTx(c)
	if err := s.Log().StoreLogs(c.logs(1)); err != nil {
		t.Fatal(err)
	}
	if after := s.archiveTx(c); after != before {
		t.Errorf("transaction %d, was %d", after, before)
	}
}

// archiveTx returns the last transaction ID of a package file, which counts its writes.
func (s *member) archiveTx(c archive) int {
	s.t.Helper()
	tx, err := s.current.ReadArchive(c.Digest)
	if err != nil {
		s.t.Fatal(err)
	}
	defer tx.End()
	return tx.ID()
}

func TestPutChunks_WriteAmplification(t *testing.T) {
	s, c := newMember(t), newArchive(20*fsm.ChunkSize, 1)
	for _, chunk := range c.Chunks() {
		if err := s.current.PutChunks(c.Digest, []fsm.Chunk{chunk}); err != nil {
			t.Fatal(err)
		}
	}
	tx, err := s.current.ReadArchive(c.Digest)
	if err != nil {
		t.Fatal(err)
	}
	defer tx.End()
	stats := tx.DB().Stats()
	if written, limit := stats.TxStats.GetPageAlloc(), int64(len(c.Bytes))*12/10; written > limit {
		t.Errorf("%d bytes were written, %d at most were expected", written, limit)
	}
}

func TestArchive_InvalidDigest(t *testing.T) {
	s := newMember(t)
	for _, digest := range []string{"", "..", "../records", strings.Repeat("A", 64), strings.Repeat("0", 63), strings.Repeat("0", 64)} {
		if _, err := s.Archive(digest); !errors.Is(err, fsm.ErrNotFound) {
			t.Errorf("%q: %v", digest, err)
		}
	}
	if err := s.DropArchive("../records"); err == nil {
		t.Error("DropArchive accepted a path")
	}
}
