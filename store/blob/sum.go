package blob

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"hash"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/fsm"
)

// Sum computes the SHA-256 of a package from its file, and can do so while chunks arrive, since a stored
// chunk never changes. The zero value is ready. It is not safe for concurrent use.
type Sum struct {
	file   *bolt.DB // the file being hashed
	hash   hash.Hash
	hashed int64
	buf    []byte
}

// Next hashes the next chunk, and reports whether the file has that chunk. It starts over if the file was
// replaced, for example by a snapshot.
func (s *Sum) Next(a *Archive) (found bool, err error) {
	tx, err := a.begin()
	if err != nil {
		return false, err
	}
	defer tx.End()
	if s.file != tx.DB() {
		*s = Sum{file: tx.DB(), hash: sha256.New(), buf: make([]byte, fsm.ChunkSize)}
	}
	n := 0
	err = tx.Look(func(in *bolt.Tx) (err error) {
		if s.hashed%fsm.ChunkSize == 0 { // only the last chunk is shorter than ChunkSize
			n, err = tx.Copy(s.buf, Payload(in, uint32(s.hashed/fsm.ChunkSize)))
		}
		return err
	})
	if err != nil {
		return false, fmt.Errorf("read archive %s: %w", a.digest, err)
	}
	s.hash.Write(s.buf[:n])
	s.hashed += int64(n)
	return n > 0, nil
}

// Digest returns the SHA-256 in hex and the number of bytes so far. Next must have succeeded.
func (s *Sum) Digest() (digest string, size int64) {
	return hex.EncodeToString(s.hash.Sum(nil)), s.hashed
}

// Size returns the number of bytes hashed so far.
func (s *Sum) Size() int64 { return s.hashed }
