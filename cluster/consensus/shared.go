package consensus

import (
	"sync"
	"unsafe"
	"weak"

	"github.com/hashicorp/raft"
)

// sharedReads is a log whose readers share the data of large entries. Raft reads up to maxAppendEntries for each
// follower that lags, so a leader would otherwise hold 32 MiB of chunks for every member. The data is held weakly:
// it stays only while a reader has it, or until the next garbage collection.
type sharedReads struct {
	Log

	mu   sync.Mutex // guards read; held during a read from the disk, so that concurrent readers share that too
	read map[uint64]sharedEntry
}

type sharedEntry struct {
	header raft.Log // without Data
	data   weak.Pointer[byte]
	size   int
}

func shareReads(l Log) *sharedReads { return &sharedReads{Log: l, read: map[uint64]sharedEntry{}} }

// GetLog reads an entry. The caller must not change its data.
func (l *sharedReads) GetLog(index uint64, out *raft.Log) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	known := l.read[index]
	if data := known.data.Value(); data != nil {
		*out = known.header
		out.Data = unsafe.Slice(data, known.size)
		return nil
	}
	if err := l.Log.GetLog(index, out); err != nil || len(out.Data) < bulkAppend {
		return err
	}
	known = sharedEntry{header: *out, data: weak.Make(&out.Data[0]), size: len(out.Data)}
	known.header.Data = nil
	l.read[index] = known
	return nil
}

// DeleteRange removes entries. Raft replaces an entry only after it has removed it.
func (l *sharedReads) DeleteRange(from, to uint64) error {
	err := l.Log.DeleteRange(from, to)
	l.mu.Lock()
	defer l.mu.Unlock()
	clear(l.read)
	return err
}
