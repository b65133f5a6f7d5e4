// Package storetest has test helpers that the store's packages share.
package storetest

import (
	"crypto/sha256"
	"encoding/hex"
	"math/rand/v2"

	"github.com/theseusd/theseus/store/fsm"
)

// Archive is the content of a test package.
type Archive struct {
	Bytes  []byte
	Sum    [32]byte
	Digest string
}

// NewArchive returns pseudo-random content determined by size and seed.
func NewArchive(size int, seed uint64) Archive {
	b := make([]byte, size)
	r := rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)})
	r.Read(b)
	sum := sha256.Sum256(b)
	return Archive{Bytes: b, Sum: sum, Digest: hex.EncodeToString(sum[:])}
}

// Chunks splits the content into log chunks.
func (a Archive) Chunks() []fsm.Chunk {
	var all []fsm.Chunk
	for rest := a.Bytes; len(rest) > 0; {
		n := min(len(rest), fsm.ChunkSize)
		all = append(all, fsm.Chunk{Digest: a.Sum, Number: uint32(len(all)), Payload: rest[:n]})
		rest = rest[n:]
	}
	return all
}
