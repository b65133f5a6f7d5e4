package consensus

import (
	"bytes"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"sync"
	"time"

	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/blob"
	"github.com/theseusd/theseus/store/fsm"
)

// This file packs package chunks for transfer between members, omitting bytes that the receiver
// already has. The log holds only whole chunks: the receiver unpacks a chunk before Raft sees it, and is sent
// the whole chunk if it cannot.
//
// A packed chunk is a delta against a base. The base is the previously staged package or, for the member that
// received the upload, the new package itself.

// A packed chunk, with big-endian numbers:
//
//	mark 1 | digest 32 | number 4 | base's digest 32 | payload's length 4 | payload's CRC-32C 4 | delta
const (
	packedMark       = 0x02 // a whole chunk begins with 0x01, and a command with '{'
	chunkStart       = 1 + 32 + 4
	packedHeaderSize = chunkStart + 32 + 4 + 4
)

const (
	// keptBytes bounds the packed chunks that a leader keeps for its followers.
	keptBytes = 16 << 20
	// keptFor is how long a package's state is kept after its last chunk.
	keptFor = time.Minute
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// chunkStore gives access to a member's records and packages.
type chunkStore interface {
	View(func(*fsm.View) error) error
	Archive(digest string) (*blob.Archive, error)
}

// ChunkCodec packs and unpacks the chunks of one member. It is safe for concurrent use.
type ChunkCodec struct {
	store chunkStore

	mu      sync.Mutex // guards current and its fields, except index
	current *staging
}

// staging is the state for the chunks of one package.
type staging struct {
	digest  [32]byte
	index   func() (*baseIndex, error) // builds the base's index on first use
	expiry  *time.Timer
	refused map[string]bool // members that are sent whole chunks

	// The remaining fields are used only on the leader.
	proposer string // the member that has the whole package
	packed   map[uint32][]byte
	order    []uint32 // the keys of packed, oldest first
	size     int      // the total bytes in packed
}

// baseIndex is the index of a base. It is nil if there is no base.
type baseIndex struct {
	*deltaIndex
	digest [32]byte
}

// newChunkCodec returns a ChunkCodec.
func newChunkCodec(s chunkStore) *ChunkCodec { return &ChunkCodec{store: s} }

// with calls do with a package's state, discarding the state of any other package.
func (c *ChunkCodec) with(digest [32]byte, do func(*staging)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current == nil || c.current.digest != digest {
		s := &staging{digest: digest, index: sync.OnceValues(c.indexBase), refused: map[string]bool{}, packed: map[uint32][]byte{}}
		s.expiry = time.AfterFunc(keptFor, func() {
			c.mu.Lock()
			defer c.mu.Unlock()
			if c.current == s {
				c.current = nil
			}
		})
		c.current = s
	}
	c.current.expiry.Reset(keptFor)
	do(c.current)
}

// indexBase indexes the previous package, if it holds the same software as the one being staged.
func (c *ChunkCodec) indexBase() (x *baseIndex, err error) {
	digest, size := "", int64(0)
	err = c.store.View(func(v *fsm.View) error {
		next, errNext := v.Staging()
		runs, errRuns := v.Brief().Runs()
		for _, previous := range runs {
			if next != nil && kind.Of(previous).HasPackage && !previous.Archive.Return && previous.Archive.Service == next.Archive.Service {
				digest, size = previous.Archive.Digest, previous.Archive.Size
				break
			}
		}
		return errors.Join(errNext, errRuns)
	})
	if err != nil || digest == "" {
		return nil, err
	}
	base, err := c.store.Archive(digest)
	if err != nil {
		return nil, err
	}
	x = &baseIndex{}
	if _, err := hex.Decode(x.digest[:], []byte(digest)); err != nil {
		return nil, err
	}
	x.deltaIndex, err = newDeltaIndex(base, size)
	return x, err
}

func packedHeader(chunk fsm.Chunk, base [32]byte) []byte {
	b := append(append(make([]byte, 0, packedHeaderSize+16), packedMark), chunk.Digest[:]...)
	b = append(binary.BigEndian.AppendUint32(b, chunk.Number), base[:]...)
	b = binary.BigEndian.AppendUint32(b, uint32(len(chunk.Payload)))
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(chunk.Payload, castagnoli))
}

// Pack packs a chunk that this member proposes. It returns nil if packing saves no bytes.
func (c *ChunkCodec) Pack(chunk fsm.Chunk) ([]byte, error) {
	var index func() (*baseIndex, error)
	c.with(chunk.Digest, func(s *staging) { index = s.index })
	base, err := index()
	if err != nil || base == nil {
		return nil, err
	}
	packed, err := base.Append(packedHeader(chunk, base.digest), chunk.Payload)
	if len(packed) >= len(chunk.Payload) {
		return nil, nil
	}
	return packed, err
}

// isPacked reports whether data is a packed chunk.
func isPacked(data []byte) bool { return len(data) > 0 && data[0] == packedMark }

// Unpack returns the log entry of a packed chunk.
func (c *ChunkCodec) Unpack(packed []byte) ([]byte, error) {
	if len(packed) < packedHeaderSize || binary.BigEndian.Uint32(packed[chunkStart+32:]) > fsm.ChunkSize {
		return nil, fmt.Errorf("unpack a chunk: %w", errMalformedDelta)
	}
	chunk := fsm.Chunk{Digest: [32]byte(packed[1:]), Number: binary.BigEndian.Uint32(packed[33:])}
	digest, length, sum := hex.EncodeToString(packed[chunkStart:chunkStart+32]), binary.BigEndian.Uint32(packed[chunkStart+32:]), binary.BigEndian.Uint32(packed[chunkStart+36:])
	base, err := c.store.Archive(digest)
	if err != nil {
		return nil, fmt.Errorf("unpack a chunk: %w", err)
	}
	entry := make([]byte, chunkStart+length)
	payload := entry[copy(entry, fsm.EncodeChunk(chunk)):]
	if err := applyDelta(payload, packed[packedHeaderSize:], base); err != nil {
		return nil, fmt.Errorf("unpack a chunk: %w", err)
	}
	if crc32.Checksum(payload, castagnoli) != sum {
		return nil, fmt.Errorf("unpack a chunk: this member's copy of the package sha256:%s differs from the sender's", digest)
	}
	return entry, nil
}

// Proposed records, on the leader, a chunk that a member has proposed. packed may be nil.
func (c *ChunkCodec) Proposed(member string, entry, packed []byte) {
	chunk, err := fsm.DecodeChunk(entry)
	if err != nil {
		return
	}
	c.with(chunk.Digest, func(s *staging) {
		if s.proposer = member; packed == nil || s.packed[chunk.Number] != nil {
			return
		}
		s.packed[chunk.Number], s.order, s.size = packed, append(s.order, chunk.Number), s.size+len(packed)
		for ; s.size > keptBytes; s.order = s.order[1:] {
			s.size -= len(s.packed[s.order[0]])
			delete(s.packed, s.order[0])
		}
	})
}

// For returns the packed form of a log entry for a follower, or nil to send the entry unchanged.
func (c *ChunkCodec) For(member string, entry []byte) []byte {
	if !fsm.IsChunk(entry) {
		return nil
	}
	chunk, err := fsm.DecodeChunk(entry)
	c.mu.Lock()
	defer c.mu.Unlock()
	switch s := c.current; {
	case err != nil || s == nil || s.digest != chunk.Digest || s.refused[member]:
		return nil
	case member == s.proposer:
		return appendCopy(packedHeader(chunk, chunk.Digest), int64(chunk.Number)*fsm.ChunkSize, len(chunk.Payload))
	default:
		// Check that the packed chunk matches this entry: an abandoned upload may have proposed the same chunk
		// number with different bytes.
		packed := s.packed[chunk.Number]
		if packed == nil || !bytes.HasPrefix(packed, packedHeader(chunk, [32]byte(packed[chunkStart:]))) {
			return nil
		}
		s.expiry.Reset(keptFor) // observers get the package one after another
		return packed
	}
}

// Refuse records that a member could not unpack a chunk. The remaining chunks of that package are sent to the
// member whole.
func (c *ChunkCodec) Refuse(member string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.current != nil {
		c.current.refused[member] = true
	}
}

// Refuses reports whether Refuse was called for a member during the current package.
func (c *ChunkCodec) Refuses(member string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.current != nil && c.current.refused[member]
}
