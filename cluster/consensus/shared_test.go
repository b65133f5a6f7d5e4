package consensus

import (
	"bytes"
	"runtime"
	"testing"

	"github.com/hashicorp/raft"
)

// copyingLog returns a new copy of an entry for each read, as a disk does.
type copyingLog struct {
	*raft.InmemStore
	reads int
}

func (l *copyingLog) IsMonotonic() bool { return true }

func (l *copyingLog) GetLog(index uint64, out *raft.Log) error {
	l.reads++
	err := l.InmemStore.GetLog(index, out)
	out.Data = bytes.Clone(out.Data)
	return err
}

func TestSharedReads(t *testing.T) {
	disk := &copyingLog{InmemStore: raft.NewInmemStore()}
	l := shareReads(disk)
	chunk := func(term uint64) *raft.Log {
		return &raft.Log{Index: 1, Term: term, Data: bytes.Repeat([]byte{byte(term)}, bulkAppend)}
	}
	expect := func(when string, term uint64, reads int) *raft.Log {
		t.Helper()
		var got raft.Log
		check(t, l.GetLog(1, &got))
		if got.Index != 1 || got.Term != term || !bytes.Equal(got.Data, chunk(term).Data) || disk.reads != reads {
			t.Errorf("%s: got term %d and %d bytes after %d reads from the disk", when, got.Term, len(got.Data), disk.reads)
		}
		return &got
	}
	check(t, l.StoreLog(chunk(1)))
	held := expect("the first reader", 1, 1)
	runtime.GC()
	expect("a second reader", 1, 1)
	check(t, l.DeleteRange(1, 1))
	check(t, l.StoreLog(chunk(2)))
	expect("the entry was replaced", 2, 2)
	runtime.KeepAlive(held)
	runtime.GC()
	expect("no reader is left", 2, 3)
}
