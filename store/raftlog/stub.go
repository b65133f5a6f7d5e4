package raftlog

import (
	"encoding/hex"
	"errors"
	"fmt"
	"math"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store/fsm"
)

func chunksIn(logs []*raft.Log) map[[32]byte][]fsm.Chunk {
	all := map[[32]byte][]fsm.Chunk{}
	for _, log := range logs {
		if c, ok := chunkOf(log); ok {
			all[c.Digest] = append(all[c.Digest], c)
		}
	}
	return all
}

func (l *Log) rehydrate(s *stub) (chunk []byte, err error) {
	err = l.home.ReadChunk(hex.EncodeToString(s.digest[:]), s.number, func(payload []byte) (err error) {
		chunk, err = s.fill(payload)
		return err
	})
	if errors.Is(err, fsm.ErrNotFound) {
		return nil, raft.ErrLogNotFound
	}
	return chunk, err
}

// fill returns the encoded chunk for a payload, or an error if the payload does not match the stub s.
func (s *stub) fill(payload []byte) ([]byte, error) {
	if payload == nil {
		return nil, raft.ErrLogNotFound
	}
	if len(payload) != int(s.length) || sumOf(s.form, payload) != s.sum {
		return nil, fmt.Errorf("chunk %d of archive %x does not match its checksum", s.number, s.digest)
	}
	return fsm.EncodeChunk(fsm.Chunk{Digest: s.digest, Number: s.number, Payload: payload}), nil
}

// HasStub reports whether the log still refers to a package.
func (l *Log) HasStub(digest string) (bool, error) {
	found, err := l.Stubs(math.MaxUint64)
	return found[digest], err
}

// Stubs returns the digests of the packages that log entries refer to, up to the given index.
func (l *Log) Stubs(through uint64) (map[string]bool, error) {
	found := map[string]bool{}
	err := l.at.read(func(in entries) error {
		return in.All(func(e walEntry) error {
			if e.Index > through || len(e.Data) > 1 && e.Data[1] == formPlain {
				return nil
			}
			s, err := decodeEntry(e.Data, &raft.Log{})
			if err != nil {
				return fmt.Errorf("read log entry %d: %w", e.Index, err)
			}
			if s != nil {
				found[hex.EncodeToString(s.digest[:])] = true
			}
			return nil
		})
	})
	return found, err
}
