package kv

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/raft"
)

// journal is Raft's log and stable store: a store in memory whose every change is first
// appended to a file. The file is never compacted.
type journal struct {
	*raft.InmemStore
	mu   sync.Mutex
	file *os.File
}

// change is one line of the file.
type change struct {
	Logs   []*raft.Log `json:",omitempty"`
	Delete *[2]uint64  `json:",omitempty"`
	Key    []byte      `json:",omitempty"`
	Value  []byte      `json:",omitempty"`
	Number *uint64     `json:",omitempty"`
}

func (c change) apply(to *raft.InmemStore) error {
	switch {
	case c.Delete != nil:
		return to.DeleteRange(c.Delete[0], c.Delete[1])
	case c.Number != nil:
		return to.SetUint64(c.Key, *c.Number)
	case c.Key != nil:
		return to.Set(c.Key, c.Value)
	}
	return to.StoreLogs(c.Logs)
}

func (c config) journalFile() string { return filepath.Join(c.data, "journal") }

func openJournal(path string) (*journal, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o600)
	if err != nil {
		return nil, err
	}
	store, size, err := replay(f)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &journal{InmemStore: store, file: f}, f.Truncate(size)
}

// replay reads a journal and returns the size of its whole lines. A crash may leave a partial one.
func replay(f *os.File) (store *raft.InmemStore, size int64, err error) {
	store = raft.NewInmemStore()
	for in := bufio.NewReader(f); ; {
		line, err := in.ReadBytes('\n')
		if errors.Is(err, io.EOF) {
			return store, size, nil
		}
		var c change
		if err == nil {
			err = json.Unmarshal(line, &c)
		}
		if err == nil {
			err = c.apply(store)
		}
		if err != nil {
			return nil, 0, fmt.Errorf("%s, byte %d: %w", f.Name(), size, err)
		}
		size += int64(len(line))
	}
}

func (j *journal) record(c change) error {
	j.mu.Lock()
	defer j.mu.Unlock()
	if err := errors.Join(json.NewEncoder(j.file).Encode(c), j.file.Sync()); err != nil {
		panic(err) // stop here, so that no later line is appended after a partial one
	}
	return c.apply(j.InmemStore)
}

func (j *journal) StoreLog(log *raft.Log) error     { return j.StoreLogs([]*raft.Log{log}) }
func (j *journal) StoreLogs(logs []*raft.Log) error { return j.record(change{Logs: logs}) }
func (j *journal) Set(key, value []byte) error      { return j.record(change{Key: key, Value: value}) }

func (j *journal) SetUint64(key []byte, n uint64) error {
	return j.record(change{Key: key, Number: &n})
}

func (j *journal) DeleteRange(first, last uint64) error {
	return j.record(change{Delete: &[2]uint64{first, last}})
}
