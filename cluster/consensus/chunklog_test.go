package consensus

import (
	"bytes"
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store/fsm"
)

// countingLog counts its reads, and calls afterRead once.
type countingLog struct {
	*raft.InmemStore
	reads     int
	afterRead func()
}

func (l *countingLog) GetLog(index uint64, out *raft.Log) error {
	l.reads++
	if after := l.afterRead; after != nil {
		l.afterRead = nil
		defer after()
	}
	return l.InmemStore.GetLog(index, out)
}

func chunkLogOn(t *testing.T, disk raft.LogStore, leading bool) *chunkLog {
	l, err := newChunkLog(disk, func() bool { return leading })
	check(t, err)
	return l
}

func firstChunk(term uint64) *raft.Log {
	return &raft.Log{Index: 1, Term: term, Data: fsm.EncodeChunk(fsm.Chunk{Payload: []byte{7, byte(term)}})}
}

func readFirst(t *testing.T, l *chunkLog) []*raft.Log {
	t.Helper()
	got := new(raft.Log)
	check(t, l.GetLog(1, got))
	return []*raft.Log{got}
}

func TestChunkLog_ReadsPayloadOnlyToSend(t *testing.T) {
	for role, wantReads := range map[string]int{"leader": 0, "follower": 1, "restarted": 2} {
		disk := &countingLog{InmemStore: raft.NewInmemStore()}
		l := chunkLogOn(t, disk, role == "leader")
		check(t, l.StoreLog(firstChunk(1)))
		if role == "restarted" {
			l = chunkLogOn(t, disk, true)
		}
		got := readFirst(t, l)
		if !isPlaceholder(got[0]) || !isPlaceholder(readFirst(t, l)[0]) || !isChunk(got[0]) {
			t.Errorf("%s: Raft got %+v", role, got[0])
		}
		check(t, l.load(got))
		if !bytes.Equal(got[0].Data, firstChunk(1).Data) || disk.reads != wantReads {
			t.Errorf("%s: loaded %+v with %d reads, want %d", role, got[0], disk.reads, wantReads)
		}
	}
}

func TestChunkLog_MalformedChunk(t *testing.T) {
	l, bad := chunkLogOn(t, raft.NewInmemStore(), false), firstChunk(1)
	bad.Data = bad.Data[:5]
	check(t, l.StoreLog(bad))
	if got := readFirst(t, l)[0]; !bytes.Equal(got.Data, bad.Data) {
		t.Errorf("got %+v, which the store would accept", got)
	}
}

func TestChunkLog_ReplacedEntry(t *testing.T) {
	for _, duringRead := range []bool{false, true} {
		disk := &countingLog{InmemStore: raft.NewInmemStore()}
		check(t, disk.StoreLog(firstChunk(1)))
		l := chunkLogOn(t, disk, false)
		replace := func() { check(t, errors.Join(l.DeleteRange(1, 1), l.StoreLog(&raft.Log{Index: 1, Term: 2}))) }
		if duringRead {
			disk.afterRead = replace
		}
		old := readFirst(t, l)
		if !duringRead {
			replace()
		}
		if got := readFirst(t, l)[0]; got.Term != 2 {
			t.Errorf("replaced during the read: %t; got %+v", duringRead, got)
		}
		if err := l.load(old); !errors.Is(err, raft.ErrLeadershipLost) {
			t.Errorf("loaded another leader's entry: %v", err)
		}
	}
}

func TestChunkLog_LostPayload(t *testing.T) {
	disk := raft.NewInmemStore()
	l := chunkLogOn(t, disk, false)
	check(t, errors.Join(l.StoreLog(firstChunk(1)), disk.DeleteRange(1, 1)))
	if l.load(readFirst(t, l)) == nil {
		t.Error("loaded a payload that is gone")
	}
	if err := l.GetLog(1, new(raft.Log)); err != raft.ErrLogNotFound {
		t.Errorf("got %v, so Raft would send no snapshot", err)
	}
}
