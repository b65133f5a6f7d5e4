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

// DigestScheme is raised whenever the digest algorithm changes. Digests of different schemes cannot be
// compared.
const DigestScheme = 1

// Digest returns the hex SHA-256 of all records. It is equal on members that have applied the same commands.
// It excludes the log position, which also advances on entries that change no record.
func (v *View) Digest() (string, error) { return v.DigestUntil(nil) }

// ErrInterrupted is returned if a digest is cancelled.
var ErrInterrupted = errors.New("the store closes")

// DigestUntil is like Digest, but returns an error as soon as quit is closed.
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

// addBucket hashes a bucket's records, each prefixed with its bucket path. For a nested bucket it also hashes
// the sequence.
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

// digestBufferSize is the size of the hash buffer. Hashing record by record is several times slower.
const digestBufferSize = 32 << 10

// digestOf returns the hex SHA-256 of the bytes that fill writes.
func digestOf(fill func(sum *bufio.Writer) error) (string, error) {
	sum := sha256.New()
	pieces := bufio.NewWriterSize(sum, digestBufferSize)
	if err := fill(pieces); err != nil {
		return "", err
	}
	err := pieces.Flush()
	return hex.EncodeToString(sum.Sum(nil)), err
}

// addSized writes each part with a length prefix, so that the encoding is unambiguous.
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

// StateDigest has no fields: only its log index matters.
type StateDigest struct{}

// IsMark reports whether a log entry is an OpStateDigest.
func IsMark(data []byte) bool {
	if IsChunk(data) || !bytes.Contains(data, []byte(OpStateDigest)) {
		return false
	}
	c, err := decodeCommand(data)
	return err == nil && c.Op == OpStateDigest
}
