package consensus

import (
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store/fsm"
)

// chunkLog is a cached log that returns package chunks without their payloads. Raft reads up to maxAppendEntries at
// once, to apply them and for each follower that lags, which would take 32 MiB each time. Applying a chunk needs no
// payload, and the transport calls load for the few that it sends next.
type chunkLog struct {
	*raft.LogCache
	disk    raft.LogStore
	leading func() bool

	mu      sync.Mutex          // guards the fields below
	chunks  map[uint64]raft.Log // by index, with placeholder as their data
	deletes int                 // the number of calls of DeleteRange
}

// placeholder stands for the data of a chunk. It is a valid chunk itself, and is recognized by its address.
var placeholder = fsm.EncodeChunk(fsm.Chunk{Payload: []byte{0}})

func isPlaceholder(l *raft.Log) bool { return len(l.Data) > 0 && &l.Data[0] == &placeholder[0] }

func isChunk(l *raft.Log) bool {
	if l.Type != raft.LogCommand || !fsm.IsChunk(l.Data) {
		return false
	}
	_, err := fsm.DecodeChunk(l.Data)
	return err == nil
}

func newChunkLog(disk raft.LogStore, leading func() bool) (*chunkLog, error) {
	cache, err := raft.NewLogCache(cachedEntries, disk)
	return &chunkLog{LogCache: cache, disk: disk, leading: leading, chunks: map[uint64]raft.Log{}}, err
}

// GetLog reads an entry. A chunk is read from the disk only if this process has neither stored nor read it yet.
func (l *chunkLog) GetLog(index uint64, out *raft.Log) error {
	l.mu.Lock()
	chunk, known := l.chunks[index]
	deletes := l.deletes
	l.mu.Unlock()
	if known {
		*out = chunk
		return nil
	}
	if err := l.LogCache.GetLog(index, out); err != nil || !isChunk(out) {
		return err
	}
	out.Data = placeholder
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.deletes == deletes { // otherwise the entry may have been replaced during the read
		l.chunks[index] = *out
	}
	return nil
}

// StoreLog appends one entry.
func (l *chunkLog) StoreLog(log *raft.Log) error { return l.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends entries. Only a leader caches payloads, because it is about to send them.
func (l *chunkLog) StoreLogs(logs []*raft.Log) error {
	store := l.LogCache.StoreLogs
	if slices.ContainsFunc(logs, isChunk) && !l.leading() {
		store = l.disk.StoreLogs
	}
	if err := store(logs); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, log := range logs {
		if chunk := *log; isChunk(log) {
			chunk.Data = placeholder
			l.chunks[log.Index] = chunk
		}
	}
	return nil
}

// DeleteRange removes entries. Raft replaces an entry only after it has removed it.
func (l *chunkLog) DeleteRange(from, to uint64) error {
	err := l.LogCache.DeleteRange(from, to)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.deletes++
	maps.DeleteFunc(l.chunks, func(index uint64, _ raft.Log) bool { return from <= index && index <= to })
	return err
}

// load replaces the placeholders among entries with whole chunks. If a payload is gone, the next GetLog of its entry
// fails too, which makes Raft send a snapshot.
func (l *chunkLog) load(entries []*raft.Log) error {
	for i, e := range entries {
		if !isPlaceholder(e) {
			continue
		}
		whole := new(raft.Log)
		err := l.LogCache.GetLog(e.Index, whole)
		if err == nil && whole.Term != e.Term {
			err = raft.ErrLeadershipLost // another leader has replaced the entry
		}
		if err != nil {
			l.mu.Lock()
			delete(l.chunks, e.Index)
			l.mu.Unlock()
			return fmt.Errorf("read the chunk in log entry %d: %w", e.Index, err)
		}
		entries[i] = whole
	}
	return nil
}

// entrySize returns the most bytes of data that an entry has once it is loaded.
func entrySize(l *raft.Log) int {
	if isPlaceholder(l) {
		return fsm.ChunkSize
	}
	return len(l.Data)
}
