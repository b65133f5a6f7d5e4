package raftlog

import (
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store/fsm"
)

// One entry of Raft's log on disk, all numbers big-endian:
//
//	version 1 | form 1 | index 8 | term 8 | type 1 | seconds 8 | nanoseconds 4 |
//	length 4, extensions | length 4, data
//
// The form tells whether data is the entry's data, or a stub for a chunk whose
// payload is in the package's file. The time is raft.Log.AppendedAt.
const (
	entryVersion = 1
	entryHeader  = 1 + 1 + 8 + 8 + 1 + 8 + 4

	formPlain = 0
	formStub  = 1 // with a SHA-256
	formCRC   = 2 // a stub with a CRC-32C, from protocol level 7
)

var errEntry = errors.New("invalid log entry")

// stub replaces a chunk's payload in the log. Its number, length and sum must match the package file.
type stub struct {
	digest [32]byte // of the package
	number uint32
	length uint32
	sum    [32]byte // of the payload; see sumOf
	form   byte
}

// sumOf returns a stub's checksum, which detects a payload corrupted on disk. formCRC uses a zero-padded
// CRC-32C, which suffices and costs a tenth of SHA-256.
func sumOf(form byte, payload []byte) (sum [32]byte) {
	if form == formStub {
		return sha256.Sum256(payload)
	}
	binary.BigEndian.PutUint32(sum[:], crcOf(payload))
	return sum
}

const stubSize = 32 + 4 + 4 + 32

// chunkOf returns the chunk in an entry, if it has a valid one. A malformed chunk is stored in the log
// unchanged.
func chunkOf(l *raft.Log) (fsm.Chunk, bool) {
	if l.Type != raft.LogCommand || !fsm.IsChunk(l.Data) {
		return fsm.Chunk{}, false
	}
	c, err := fsm.DecodeChunk(l.Data)
	return c, err == nil
}

// encodeEntry returns the on-disk form of an entry. A chunk becomes a stub of the given form.
func encodeEntry(l *raft.Log, stubForm byte) []byte {
	if c, ok := chunkOf(l); ok {
		return appendEntry(l, stubForm, appendStub(nil, stubForm, c))
	}
	return appendEntry(l, formPlain, l.Data)
}

func appendEntry(l *raft.Log, form byte, data []byte) []byte {
	b := make([]byte, 0, entryHeader+8+len(l.Extensions)+len(data))
	b = append(b, entryVersion, form)
	b = binary.BigEndian.AppendUint64(b, l.Index)
	b = binary.BigEndian.AppendUint64(b, l.Term)
	b = append(b, byte(l.Type))
	b = binary.BigEndian.AppendUint64(b, uint64(l.AppendedAt.Unix()))
	b = binary.BigEndian.AppendUint32(b, uint32(l.AppendedAt.Nanosecond()))
	return appendSized(appendSized(b, l.Extensions), data)
}

func appendSized(b, data []byte) []byte {
	return append(binary.BigEndian.AppendUint32(b, uint32(len(data))), data...)
}

func appendStub(b []byte, form byte, c fsm.Chunk) []byte {
	sum := sumOf(form, c.Payload)
	b = append(b, c.Digest[:]...)
	b = binary.BigEndian.AppendUint32(b, c.Number)
	b = binary.BigEndian.AppendUint32(b, uint32(len(c.Payload)))
	return append(b, sum[:]...)
}

// decodeEntry is the inverse of encodeEntry. For a chunk it returns the stub and leaves l.Data empty;
// otherwise the stub is nil. l shares no memory with raw.
func decodeEntry(raw []byte, l *raft.Log) (*stub, error) {
	if len(raw) < entryHeader {
		return nil, fmt.Errorf("%w: too short (%d bytes)", errEntry, len(raw))
	}
	if raw[0] != entryVersion {
		return nil, fmt.Errorf("%w: unknown entry version %d", errEntry, raw[0])
	}
	extensions, rest, err := cutSized(raw[entryHeader:])
	if err != nil {
		return nil, err
	}
	data, rest, err := cutSized(rest)
	if err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("%w: %d trailing bytes", errEntry, len(rest))
	}
	decodeHeader(raw, l)
	l.Extensions = clone(extensions)
	return decodeData(raw[1], data, l)
}

func decodeHeader(raw []byte, l *raft.Log) {
	*l = raft.Log{
		Index: binary.BigEndian.Uint64(raw[2:]),
		Term:  binary.BigEndian.Uint64(raw[10:]),
		Type:  raft.LogType(raw[18]),
		AppendedAt: time.Unix(int64(binary.BigEndian.Uint64(raw[19:])),
			int64(binary.BigEndian.Uint32(raw[27:]))).UTC(),
	}
}

func decodeData(form byte, data []byte, l *raft.Log) (*stub, error) {
	switch form {
	case formPlain:
		l.Data = clone(data)
		return nil, nil
	case formStub, formCRC:
		return decodeStub(form, data)
	}
	return nil, fmt.Errorf("%w: unknown entry form %d", errEntry, form)
}

func decodeStub(form byte, data []byte) (*stub, error) {
	if len(data) != stubSize {
		return nil, fmt.Errorf("%w: a stub of %d bytes", errEntry, len(data))
	}
	s := &stub{form: form, number: binary.BigEndian.Uint32(data[32:]), length: binary.BigEndian.Uint32(data[36:])}
	copy(s.digest[:], data)
	copy(s.sum[:], data[40:])
	return s, nil
}

func cutSized(b []byte) (data, rest []byte, err error) {
	if len(b) < 4 {
		return nil, nil, fmt.Errorf("%w: truncated length field", errEntry)
	}
	n := binary.BigEndian.Uint32(b)
	b = b[4:]
	if uint64(n) > uint64(len(b)) {
		return nil, nil, fmt.Errorf("%w: it ends %d bytes early", errEntry, uint64(n)-uint64(len(b)))
	}
	return b[:n], b[n:], nil
}

// clone copies b, and returns nil if it is empty, as in Raft's own entries.
func clone(b []byte) []byte {
	if len(b) == 0 {
		return nil
	}
	return append([]byte(nil), b...)
}
