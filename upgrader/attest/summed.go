package attest

import (
	"crypto/sha256"
	"hash"
	"io"

	"github.com/theseusd/theseus/store/fsm"
)

// summed hashes a package while it is being verified, so that it is read from disk only once. It is
// not safe for concurrent use.
type summed struct {
	io.ReaderAt
	size   int64
	hash   hash.Hash
	hashed int64 // bytes, from the beginning
}

// headersLimit is the largest gap that a read fills just for the hash. Gaps are the headers between
// files, and files that were read earlier.
const headersLimit = 1 << 20

func newSummed(archive io.ReaderAt, size int64) *summed {
	return &summed{ReaderAt: archive, size: size, hash: sha256.New()}
}

func (s *summed) ReadAt(p []byte, off int64) (int, error) {
	if off > s.hashed && off-s.hashed <= headersLimit {
		if err := s.pass(off); err != nil {
			return 0, err
		}
	}
	n, err := s.ReaderAt.ReadAt(p, off)
	if end := off + int64(n); off <= s.hashed && end > s.hashed {
		s.hash.Write(p[s.hashed-off : n])
		s.hashed = end
	}
	return n, err
}

// pass hashes the bytes up to an offset.
func (s *summed) pass(until int64) error {
	rest := io.NewSectionReader(s.ReaderAt, s.hashed, until-s.hashed)
	n, err := io.CopyBuffer(s.hash, struct{ io.Reader }{rest}, make([]byte, min(until-s.hashed, fsm.ChunkSize))) // without its other methods, so that the copy uses the buffer
	s.hashed += n
	return err
}

// sum returns the SHA-256 of the whole package.
func (s *summed) sum() ([]byte, error) {
	if s.hashed < s.size {
		if err := s.pass(s.size); err != nil {
			return nil, err
		}
	}
	return s.hash.Sum(nil), nil
}
