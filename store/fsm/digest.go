package fsm

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"slices"

	bolt "go.etcd.io/bbolt"
)

// DigestScheme is raised when a digest is made in another way: digests of two schemes
// cannot be compared.
const DigestScheme = 1

// Digest is the SHA-256, in hex, of all records: the same on every member that
// has applied the same commands. How far that is does not go into it, since
// entries that change no record count there too.
func (v *View) Digest() (string, error) { return v.DigestUntil(nil) }

// ErrInterrupted is returned for a digest that was not taken to its end.
var ErrInterrupted = errors.New("the store closes")

// DigestUntil is Digest that returns an error as soon as quit is closed.
func (v *View) DigestUntil(quit <-chan struct{}) (string, error) {
	return digestOf(func(sum *bufio.Writer) error {
		return v.tx.ForEach(func(name []byte, b *bolt.Bucket) error {
			if bytes.Equal(name, bucketMeta) {
				return nil
			}
			return addBucket(sum, b, quit, name)
		})
	})
}

// addBucket adds the records of a bucket, each behind the names of where it is. Of a bucket inside
// it the sequence counts too.
func addBucket(sum *bufio.Writer, b *bolt.Bucket, quit <-chan struct{}, names ...[]byte) error {
	at := len(names)
	parts := append(slices.Clone(names), nil, nil)
	return b.ForEach(func(key, value []byte) error {
		select {
		case <-quit:
			return ErrInterrupted
		default:
		}
		parts[at], parts[at+1] = key, value
		if value != nil {
			return addSized(sum, parts...)
		}
		inside := b.Bucket(key)
		parts[at+1] = sequence(inside.Sequence())
		if err := addSized(sum, parts...); err != nil {
			return err
		}
		return addBucket(sum, inside, quit, parts[:at+1]...)
	})
}

// digestPiece is how many bytes are digested at once: record by record takes several times
// as long.
const digestPiece = 32 << 10

// digestOf is the SHA-256, in hex, of what fill writes.
func digestOf(fill func(sum *bufio.Writer) error) (string, error) {
	sum := sha256.New()
	pieces := bufio.NewWriterSize(sum, digestPiece)
	if err := fill(pieces); err != nil {
		return "", err
	}
	err := pieces.Flush()
	return hex.EncodeToString(sum.Sum(nil)), err
}

// addSized writes each part after its length, so that no two lists look alike.
func addSized(sum *bufio.Writer, parts ...[]byte) error {
	for _, part := range parts {
		if _, err := sum.Write(binary.BigEndian.AppendUint64(sum.AvailableBuffer(), uint64(len(part)))); err != nil {
			return err
		}
		if _, err := sum.Write(part); err != nil {
			return err
		}
	}
	return nil
}

// OpStateDigest marks an index at which every member takes the digest of its
// records, so that members of different versions can be compared.
const OpStateDigest Op = "state.digest"

// StateDigest says nothing: where it stands in the log is all.
type StateDigest struct{}

// IsMark reports whether an entry of the log is a mark.
func IsMark(data []byte) bool {
	if IsChunk(data) || !bytes.Contains(data, []byte(OpStateDigest)) {
		return false
	}
	c, err := decodeCommand(data)
	return err == nil && c.Op == OpStateDigest
}
