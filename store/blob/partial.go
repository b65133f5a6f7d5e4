package blob

import (
	"encoding/binary"
	"io"
	"path/filepath"
	"strings"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/fsm"
)

// A partial is the part of a resumable upload that has been received so far. It is named by the digest that
// the client claims, which is not verified yet. Its file holds the complete chunks, and a tail: the bytes
// received of the next chunk.

var (
	bucketPartial = []byte("partial")
	keyTotal      = []byte("total") // 8 bytes, big-endian; 0 if unknown
	keyTail       = []byte("tail")  // the chunk number (4 bytes, big-endian), then the bytes
)

// Partial describes the progress of a resumable upload.
type Partial struct {
	Digest  string    // as claimed by the client
	Size    int64     // bytes on disk
	Total   int64     // as claimed by the client; 0 if unknown
	Touched time.Time // time of the last write
}

func putTail(tx *bolt.Tx, number uint32, bytes []byte) error {
	return tx.Bucket(bucketPartial).Put(keyTail, append(chunkKey(number), bytes...))
}

// tail returns the bytes after the last whole chunk. They are valid until tx ends.
func tail(tx *bolt.Tx) []byte {
	about := tx.Bucket(bucketPartial)
	if about == nil {
		return nil
	}
	raw := about.Get(keyTail)
	if len(raw) < 4 || int64(binary.BigEndian.Uint32(raw))*fsm.ChunkSize != chunksSize(tx) {
		return nil // stale: that chunk has since been completed
	}
	return raw[4:]
}

func partialSize(tx *bolt.Tx) int64 { return chunksSize(tx) + int64(len(tail(tx))) }

func partialTotal(tx *bolt.Tx) int64 {
	about := tx.Bucket(bucketPartial)
	if about == nil {
		return 0
	}
	raw := about.Get(keyTotal)
	if len(raw) != 8 {
		return 0
	}
	return int64(binary.BigEndian.Uint64(raw))
}

func readPartial(tx *bolt.Tx, by copier, b []byte, off int64) (n int, err error) {
	size := chunksSize(tx)
	if off < size {
		n, err = readChunks(tx, by, b, off)
		if n == len(b) || err != io.EOF {
			return n, err
		}
	}
	at := off + int64(n) - size
	rest := tail(tx)
	if at > int64(len(rest)) {
		return n, io.EOF
	}
	n += copy(b[n:], rest[at:])
	if n < len(b) {
		return n, io.EOF
	}
	return n, nil
}

// prepareResume prepares a partial's file for more data. A short last chunk, left by a finished upload,
// becomes the tail again.
func prepareResume(tx *bolt.Tx, total int64) error {
	about, err := tx.CreateBucketIfNotExists(bucketPartial)
	if err != nil {
		return err
	}
	if about.Get(keyTotal) == nil || total > 0 {
		if err := about.Put(keyTotal, binary.BigEndian.AppendUint64(nil, uint64(total))); err != nil {
			return err
		}
	}
	size := chunksSize(tx)
	if size%fsm.ChunkSize == 0 {
		return nil
	}
	number := uint32(size / fsm.ChunkSize)
	last := append([]byte(nil), Payload(tx, number)...)
	if err := tx.Bucket(bucketChunks).DeleteBucket(chunkKey(number)); err != nil {
		return err
	}
	return putTail(tx, number, last)
}

// forgetPartial deletes the upload's metadata, which a package file does not have.
func forgetPartial(tx *bolt.Tx) error {
	if tx.Bucket(bucketPartial) == nil {
		return nil
	}
	return tx.DeleteBucket(bucketPartial)
}

const partialPrefix = "partial-"

func partialName(digest string) string { return partialPrefix + digest + fileSuffix }

// PartialNamed returns the digest in the file name of a partial, and whether path is such a name.
func PartialNamed(path string) (digest string, ok bool) {
	digest, prefixed := strings.CutPrefix(filepath.Base(path), partialPrefix)
	digest, suffixed := strings.CutSuffix(digest, fileSuffix)
	return digest, prefixed && suffixed && ValidDigest(digest)
}
