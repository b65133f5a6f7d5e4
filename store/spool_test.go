package store

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"io"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/store/fsm"
)

// upload spools c in writes that are not aligned to chunks.
func (s *member) upload(c archive) *blob.Spool {
	s.t.Helper()
	p, err := s.Uploads().Spool()
	if err != nil {
		s.t.Fatal(err)
	}
	if _, err := io.CopyBuffer(struct{ io.Writer }{p}, iotest.HalfReader(bytes.NewReader(c.Bytes)), make([]byte, 99_991)); err != nil {
		s.t.Fatal(err)
	}
	digest, size, err := p.Finish()
	if err != nil || digest != c.Digest || size != int64(len(c.Bytes)) {
		s.t.Fatalf("%s, %d bytes, %v; want %s, %d", digest, size, err, c.Digest, len(c.Bytes))
	}
	return p
}

func TestSpool_ReadBeforeKeep(t *testing.T) {
	for _, size := range []int{0, 1, fsm.ChunkSize, fsm.ChunkSize + 1, batch, batch + fsm.ChunkSize + 1} {
		s, c := newMember(t), newArchive(size, 1)
		p := s.upload(c)
		sum := sha256.New()
		if n, err := io.Copy(sum, io.NewSectionReader(p, 0, int64(size))); err != nil || n != int64(size) {
			t.Errorf("%d bytes: read %d, %v", size, n, err)
		}
		if !bytes.Equal(sum.Sum(nil), c.Sum[:]) {
			t.Errorf("%d bytes: the content differs", size)
		}
		if err := p.Drop(); err != nil {
			t.Error(err)
		}
	}
}

func TestSpool_KeepAvoidsSecondWrite(t *testing.T) {
	s, c := newMember(t), newArchive(batch+fsm.ChunkSize+3, 1)
	p := s.upload(c)
	if err := p.Keep(); err != nil {
		t.Fatal(err)
	}
	if err := p.Drop(); err != nil {
		t.Errorf("drop after keep: %v", err)
	}
	s.wantArchive(c)
	before := s.archiveTx(c)
	s.mustCommit(configAt(1, "n1"), commandAt(2, c.announceCommand()))
	s.mustCommit(c.logs(3)...)
	if after := s.archiveTx(c); after != before {
		t.Errorf("the archive was written: transaction %d, was %d", after, before)
	}
	s.reopen()
	s.wantArchive(c)
}

func TestSpool_KeepMergesChunks(t *testing.T) {
	s, c := newMember(t), newArchive(batch+2*fsm.ChunkSize+3, 1)
	for _, l := range []int{0, 3} {
		if err := s.Log().StoreLog(c.logs(1)[l]); err != nil {
			t.Fatal(err)
		}
		if err := s.Log().DeleteRange(1, 9); err != nil {
			t.Fatal(err)
		}
	}
	before := filesBelow(t, s.dir)
	if err := s.upload(c).Keep(); err != nil {
		t.Fatal(err)
	}
	s.wantArchive(c)
	if diff := cmp.Diff(before, filesBelow(t, s.dir)); diff != "" {
		t.Errorf("files: %s", diff)
	}
}

func TestSpool_DropAndCrashCleanup(t *testing.T) {
	s := newMember(t)
	before := filesBelow(t, s.dir)
	p := s.upload(newArchive(fsm.ChunkSize, 1))
	if err := errors.Join(p.Drop(), p.Drop()); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(before, filesBelow(t, s.dir)); diff != "" {
		t.Errorf("after drop: %s", diff)
	}
	s.upload(newArchive(fsm.ChunkSize, 2))
	s.reopen()
	if diff := cmp.Diff(before, filesBelow(t, s.dir)); diff != "" {
		t.Errorf("after a crash: %s", diff)
	}
}

func TestSpool_SurvivesSnapshot(t *testing.T) {
	from, s, c := withArchive(t, newArchive(10, 2)), newMember(t), newArchive(fsm.ChunkSize, 1)
	p := s.upload(c)
	if err := s.install(from.exportSnapshot()); err != nil {
		t.Fatal(err)
	}
	if err := p.Keep(); err != nil {
		t.Fatal(err)
	}
	s.wantArchive(c)
}

func TestSpool_KeepFailsBeforeFinish(t *testing.T) {
	p, err := newMember(t).Uploads().Spool()
	if err != nil {
		t.Fatal(err)
	}
	if err := p.Keep(); err == nil {
		t.Error("Keep succeeded before Finish")
	}
	if _, _, err := p.Finish(); err != nil {
		t.Fatal(err)
	}
	if _, err := p.Write([]byte{1}); err == nil {
		t.Error("Write succeeded after Finish")
	}
	if err := p.Drop(); err != nil {
		t.Error(err)
	}
}

// The member that has received an upload sends it from its own copy, which a snapshot from the leader does not have yet.
func TestSpool_PinnedCopySurvivesSnapshot(t *testing.T) {
	s, c := newMember(t), newArchive(2*fsm.ChunkSize, 1)
	if err := s.upload(c).Keep(); err != nil {
		t.Fatal(err)
	}
	archive, err := s.Archive(c.Digest)
	if err != nil {
		t.Fatal(err)
	}
	pinned, err := archive.Pin()
	if err != nil {
		t.Fatal(err)
	}
	defer pinned.End()
	if err := s.install(withArchive(t, newArchive(100, 2)).exportSnapshot()); err != nil {
		t.Fatal(err)
	}
	if _, err := archive.Size(); err == nil {
		t.Error("the snapshot has left the copy in place")
	}
	got := make([]byte, len(c.Bytes))
	if _, err := pinned.ReadAt(got, 0); err != nil || !bytes.Equal(got, c.Bytes) {
		t.Errorf("the pinned copy reads with %v, equal: %v", err, bytes.Equal(got, c.Bytes))
	}
}
