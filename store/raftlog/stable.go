package raftlog

import (
	"encoding/binary"
	"fmt"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/fsm"
)

// Set stores a value durably.
func (l *Log) Set(key, value []byte) error {
	return l.db.Update(func(tx *bolt.Tx) error { return tx.Bucket(bucketStable).Put(key, value) })
}

// Get returns the value of key, or ErrNotFound. That error is not wrapped, because Raft compares its text
// (HasExistingState in api.go).
func (l *Log) Get(key []byte) (value []byte, err error) {
	err = l.db.View(func(tx *bolt.Tx) error {
		raw := tx.Bucket(bucketStable).Get(key)
		if raw == nil {
			return fsm.ErrNotFound
		}
		value = append([]byte{}, raw...)
		return nil
	})
	return value, err
}

// SetUint64 stores a number durably.
func (l *Log) SetUint64(key []byte, value uint64) error {
	return l.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 returns the number stored under key, or 0 and ErrNotFound.
func (l *Log) GetUint64(key []byte) (uint64, error) {
	raw, err := l.Get(key)
	if err != nil {
		return 0, err
	}
	if len(raw) != 8 {
		return 0, fmt.Errorf("read %s: got %d bytes, expected an 8-byte number", key, len(raw))
	}
	return binary.BigEndian.Uint64(raw), nil
}
