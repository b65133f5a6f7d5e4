package store

import (
	"encoding/binary"
	"encoding/json"
	"fmt"

	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/store/fsm"
)

// Keys in fsm.Meta for Raft's configuration and for the entry at which the store stopped.
var (
	keyConfiguration = []byte("configuration")
	keyStop          = []byte("stop")
)

// putConfiguration stores the encoded configuration of the entry at index, unless a later one is
// stored.
func putConfiguration(tx *bolt.Tx, index uint64, encoded []byte) error {
	if _, there := configurationIn(tx); there > index {
		return nil
	}
	value := append(binary.BigEndian.AppendUint64(nil, index), encoded...)
	return fsm.Meta(tx).Put(keyConfiguration, value)
}

func configurationIn(tx *bolt.Tx) (raft.Configuration, uint64) {
	raw := fsm.Meta(tx).Get(keyConfiguration)
	if len(raw) <= 8 {
		return raft.Configuration{}, 0
	}
	return raft.DecodeConfiguration(raw[8:]), binary.BigEndian.Uint64(raw)
}

func putStop(tx *bolt.Tx, stop *StoppedError) error {
	raw, err := json.Marshal(stop)
	if err != nil {
		return err
	}
	return fsm.Meta(tx).Put(keyStop, raw)
}

func stopIn(tx *bolt.Tx) (*StoppedError, error) {
	raw := fsm.Meta(tx).Get(keyStop)
	if raw == nil {
		return nil, nil
	}
	var stop StoppedError
	if err := strictjson.Decode(raw, &stop); err != nil {
		return nil, fmt.Errorf("read the entry at which the store stopped: %w", err)
	}
	return &stop, nil
}
