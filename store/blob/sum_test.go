package blob

import (
	"testing"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/internal/storetest"
)

func (m *member) ReadArchive(digest string) (*boltfile.Reader, error) { return m.archives.Read(digest) }

// put stores chunks under a digest, advances sum as far as it goes, and returns the number of chunks read.
func (m *member) put(sum *Sum, digest string, chunks ...fsm.Chunk) (read int) {
	m.t.Helper()
	if err := m.PutChunks(digest, chunks); err != nil {
		m.t.Fatal(err)
	}
	a, err := Open(m, digest)
	for found := true; err == nil && found; read++ {
		found, err = sum.Next(a)
	}
	if err != nil {
		m.t.Fatal(err)
	}
	return read - 1
}

func TestSum_ChunksOutOfOrder(t *testing.T) {
	for _, size := range []int{3 * fsm.ChunkSize, 2*fsm.ChunkSize + 5} {
		m, c := newMember(t), storetest.NewArchive(size, 1)
		var sum Sum
		for _, step := range []struct{ chunk, read int }{{0, 1}, {2, 0}, {1, 2}, {1, 0}} {
			if read := m.put(&sum, c.Digest, c.Chunks()[step.chunk]); read != step.read {
				t.Errorf("read %d chunks after chunk %d, want %d", read, step.chunk, step.read)
			}
		}
		if digest, got := sum.Digest(); digest != c.Digest || got != int64(size) {
			t.Errorf("%d bytes of %s, want %d of %s", got, digest, size, c.Digest)
		}
	}
}

func TestSum_FileReplaced(t *testing.T) {
	m, first, second := newMember(t), storetest.NewArchive(2*fsm.ChunkSize, 1), storetest.NewArchive(2*fsm.ChunkSize, 2)
	var sum Sum
	m.put(&sum, first.Digest, first.Chunks()...)
	old, err := m.archives.Drop(first.Digest)
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	m.put(&sum, first.Digest, second.Chunks()...)
	if digest, _ := sum.Digest(); digest != second.Digest {
		t.Errorf("got %s, want the digest of the new file, %s", digest, second.Digest)
	}
}
