package fsm

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/strictjson"
	"github.com/theseusd/theseus/model"
)

// Op names a type of command. The names are on disk: they are only ever added.
type Op string

// Command is one fact for the log. Its shape is frozen: a new field is a new
// Op, because a member that does not know the field would drop it unseen.
type Command struct {
	Op   Op              `json:"op"`
	ID   string          `json:"id"` // request id: a command that was applied once is answered, not applied again
	At   string          `json:"at"` // the proposer's wall clock, RFC 3339, as text for people
	Body json.RawMessage `json:"body"`
}

// New makes a command with a request id of its own. The caller keeps the value
// and proposes the same one again when it does not know what became of it.
func New(op Op, body any) Command {
	raw, err := json.Marshal(body)
	if err != nil {
		panic(fmt.Sprintf("command %s: its body has no JSON: %v", op, err)) // bodies are our own structs
	}
	now := time.Now()
	return Command{Op: op, ID: requestID(now), At: model.Stamp(now), Body: raw}
}

// requestID begins with the time, so that answers that are kept at one time come on the same page: among
// random ones each write would change two pages, one for its own and one for the answer that it drives out.
func requestID(now time.Time) string { return fmt.Sprintf("%012x-%s", now.UnixMilli(), rand.Text()) }

// Encode is the entry in the log.
func (c Command) Encode() []byte {
	raw, err := json.Marshal(c)
	if err != nil {
		panic(fmt.Sprintf("command %s: %v", c.Op, err))
	}
	return raw
}

// EntryDigest is the SHA-256 of an entry in the log, by which people and members name it.
func EntryDigest(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}

// decodeCommand reads an entry strictly: what it does not know it does not guess.
func decodeCommand(data []byte) (Command, error) {
	var c Command
	if err := strictjson.Known(data, &c); err != nil {
		return c, fmt.Errorf("read command: %w", err)
	}
	return c, nil
}

// ChunkSize is the size of every chunk of an archive but the last, in bytes.
const ChunkSize = 512 << 10

// Chunk is a piece of an archive on its way through the log.
type Chunk struct {
	Digest  [32]byte // of the whole archive
	Number  uint32
	Payload []byte
}

const (
	chunkMark   = 0x01 // the first byte of a chunk; that of a command is '{'
	chunkHeader = 1 + 32 + 4
)

// EncodeChunk is the entry in the log: mark, digest, number, payload.
func EncodeChunk(c Chunk) []byte {
	b := make([]byte, chunkHeader, chunkHeader+len(c.Payload))
	b[0] = chunkMark
	copy(b[1:], c.Digest[:])
	binary.BigEndian.PutUint32(b[33:], c.Number)
	return append(b, c.Payload...)
}

// IsChunk reports whether an entry of the log is a chunk.
func IsChunk(data []byte) bool { return len(data) > 0 && data[0] == chunkMark }

// DecodeChunk reads what EncodeChunk wrote; the payload shares data's memory.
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
