package fsm

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// Op names a type of command. The names are stored, so they can be added but never changed.
type Op string

// Command is a log entry other than a chunk. Its fields are frozen: a new field needs a new Op,
// because older members could not honour it.
type Command struct {
	Op   Op              `json:"op"`
	ID   string          `json:"id"` // request ID; a repeated command is answered but not applied again
	At   string          `json:"at"` // the proposer's wall clock, RFC 3339
	Body json.RawMessage `json:"body"`
}

// New returns a command with a new request ID. If the outcome of a proposal is unknown, propose the
// same value again.
func New(op Op, body any) Command {
	raw, err := json.Marshal(body)
	if err != nil {
		panic(fmt.Sprintf("command %s: its body has no JSON: %v", op, err)) // bodies are our own structs
	}
	now := time.Now()
	return Command{Op: op, ID: requestID(now), At: model.Stamp(now), Body: raw}
}

// requestID starts with the time, so that answers stored together share a page. With random IDs
// each write would touch two pages: one for its answer and one for the evicted answer.
func requestID(now time.Time) string { return fmt.Sprintf("%012x-%s", now.UnixMilli(), rand.Text()) }

// Encode returns the command's log entry.
func (c Command) Encode() []byte {
	raw, err := json.Marshal(c)
	if err != nil {
		panic(fmt.Sprintf("command %s: %v", c.Op, err))
	}
	return raw
}

// EntryDigest returns the hex SHA-256 that identifies a log entry.
func EntryDigest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// decodeCommand decodes an entry and refuses unknown fields.
func decodeCommand(data []byte) (Command, error) {
	var c Command
	if err := strictjson.Known(data, &c); err != nil {
		return c, fmt.Errorf("read command: %w", err)
	}
	return c, nil
}

// ChunkSize is the size in bytes of every chunk of a package but the last.
const ChunkSize = 512 << 10

// Chunk is a piece of a package in the log.
type Chunk struct {
	Digest  [32]byte // of the whole package
	Number  uint32
	Payload []byte
}

const (
	chunkMark   = 0x01 // a chunk's first byte; a command starts with '{'
	chunkHeader = 1 + 32 + 4
)

// EncodeChunk returns a chunk's log entry: mark, digest, number, payload.
func EncodeChunk(c Chunk) []byte {
	b := make([]byte, chunkHeader, chunkHeader+len(c.Payload))
	b[0] = chunkMark
	copy(b[1:], c.Digest[:])
	binary.BigEndian.PutUint32(b[33:], c.Number)
	return append(b, c.Payload...)
}

// IsChunk reports whether an entry of the log is a chunk.
func IsChunk(data []byte) bool { return len(data) > 0 && data[0] == chunkMark }

// DecodeChunk decodes the output of EncodeChunk. The payload shares data's memory.
func DecodeChunk(data []byte) (Chunk, error) {
	var c Chunk
	if len(data) <= chunkHeader || data[0] != chunkMark {
		return c, fmt.Errorf("read chunk: %d bytes are no chunk", len(data))
	}
	copy(c.Digest[:], data[1:])
	c.Number = binary.BigEndian.Uint32(data[33:])
	c.Payload = data[chunkHeader:]
	if len(c.Payload) > ChunkSize {
		return c, fmt.Errorf("read chunk %d: its %d bytes are more than %d", c.Number, len(c.Payload), ChunkSize)
	}
	return c, nil
}
