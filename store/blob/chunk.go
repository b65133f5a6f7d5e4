package blob

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"os"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// Each chunk has its own sub-bucket. bbolt does not split a leaf with four keys or fewer (node.go,
// MinKeysPerPage), so payloads that shared a leaf would all be rewritten whenever one is added.
var (
	bucketChunks = []byte("chunks")
	keyPayload   = []byte("payload")
)

// putChunks durably adds chunks to a package file. It skips identical chunks, and refuses to overwrite a
// chunk with different bytes.
func putChunks(db *boltfile.File, chunks []fsm.Chunk) error {
	known := false
	err := db.View(func(tx *bolt.Tx) error {
		known = hasChunks(tx, chunks)
		return nil
	})
	if err != nil || known {
		return err
	}
	return db.Update(func(tx *bolt.Tx) error {
		for _, c := range chunks {
			if err := putChunk(tx, c); err != nil {
				return err
			}
		}
		return nil
	})
}

func hasChunks(tx *bolt.Tx, chunks []fsm.Chunk) bool {
	for _, c := range chunks {
		if !bytes.Equal(Payload(tx, c.Number), c.Payload) {
			return false
		}
	}
	return true
}

func putChunk(tx *bolt.Tx, c fsm.Chunk) error {
	if existing := Payload(tx, c.Number); existing != nil {
		if !bytes.Equal(existing, c.Payload) {
			return fmt.Errorf("chunk %d of archive %x already exists with different bytes", c.Number, c.Digest)
		}
		return nil
	}
	all, err := tx.CreateBucketIfNotExists(bucketChunks)
	if err != nil {
		return err
	}
	all.FillPercent = 1 // chunks arrive in order
	sub, err := all.CreateBucket(chunkKey(c.Number))
	if err != nil {
		return err
	}
	return sub.Put(keyPayload, c.Payload)
}

func chunkKey(number uint32) []byte { return binary.BigEndian.AppendUint32(nil, number) }

// Payload returns a chunk's bytes, or nil. They are valid until tx ends.
func Payload(tx *bolt.Tx, number uint32) []byte {
	all := tx.Bucket(bucketChunks)
	if all == nil {
		return nil
	}
	sub := all.Bucket(chunkKey(number))
	if sub == nil {
		return nil
	}
	return sub.Get(keyPayload)
}

func chunksSize(tx *bolt.Tx) int64 {
	all := tx.Bucket(bucketChunks)
	if all == nil {
		return 0
	}
	last, _ := all.Cursor().Last()
	if last == nil {
		return 0
	}
	number := binary.BigEndian.Uint32(last)
	return int64(number)*fsm.ChunkSize + int64(len(Payload(tx, number)))
}

// copier copies a value out of a transaction; see boltfile.File.Copy.
type copier interface {
	Copy(to, value []byte) (int, error)
}

func readChunks(tx *bolt.Tx, by copier, p []byte, off int64) (n int, err error) {
	if off < 0 {
		return 0, os.ErrInvalid
	}
	size := chunksSize(tx)
	for n < len(p) && off < size {
		number := off / fsm.ChunkSize
		chunk := Payload(tx, uint32(number))
		if chunk == nil || len(chunk) < fsm.ChunkSize && (number+1)*fsm.ChunkSize < size {
			return n, fmt.Errorf("chunk %d is missing", number)
		}
		step, err := by.Copy(p[n:], chunk[off%fsm.ChunkSize:])
		n += step
		off += int64(step)
		if err != nil {
			return n, err
		}
	}
	if n < len(p) {
		err = io.EOF
	}
	return n, err
}

// ValidDigest reports whether digest is 64 lower-case hex digits, and so is safe as a file name.
func ValidDigest(digest string) bool {
	raw, err := hex.DecodeString(digest)
	return err == nil && len(raw) == 32 && hex.EncodeToString(raw) == digest
}
