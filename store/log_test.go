package store

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/hashicorp/raft"
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/store/fsm"
)

// sameLog compares two logs through Raft's interface.
func sameLog(t interface{ Fatalf(string, ...any) }, want, got raft.LogStore) {
	wantFirst, _ := want.FirstIndex()
	wantLast, _ := want.LastIndex()
	gotFirst, _ := got.FirstIndex()
	gotLast, _ := got.LastIndex()
	if wantFirst != gotFirst || wantLast != gotLast {
		t.Fatalf("log from %d to %d, want %d to %d", gotFirst, gotLast, wantFirst, wantLast)
	}
	for i := max(wantFirst, 1) - 1; i <= wantLast+1; i++ {
		var w, g raft.Log
		wantErr, gotErr := want.GetLog(i, &w), got.GetLog(i, &g)
		if wantErr != gotErr {
			t.Fatalf("entry %d: %v, want %v", i, gotErr, wantErr)
		}
		if !sameEntry(w, g) {
			t.Fatalf("entry %d: %s", i, cmp.Diff(w, g, cmpopts.EquateEmpty()))
		}
	}
}

func sameEntry(a, b raft.Log) bool {
	return a.Index == b.Index && a.Term == b.Term && a.Type == b.Type && a.AppendedAt.Equal(b.AppendedAt) &&
		bytes.Equal(a.Data, b.Data) && bytes.Equal(a.Extensions, b.Extensions)
}

func TestLog_Uint64SurvivesRestart(t *testing.T) {
	s := newMember(t)
	key := []byte("CurrentTerm")
	if n, err := s.Log().GetUint64(key); n != 0 || err == nil || err.Error() != "not found" {
		t.Errorf("before it was set: %d, %v", n, err)
	}
	if err := s.Log().SetUint64(key, 1<<40); err != nil {
		t.Fatal(err)
	}
	s.reopen()
	if n, err := s.Log().GetUint64(key); n != 1<<40 || err != nil {
		t.Errorf("got %d, %v", n, err)
	}
}

func TestGetLog_MissingPayload(t *testing.T) {
	s, c := newMember(t), newArchive(2*fsm.ChunkSize, 1)
	if err := s.Log().StoreLogs(c.logs(1)); err != nil {
		t.Fatal(err)
	}
	if err := s.current.dropArchive(c.Digest); err != nil {
		t.Fatal(err)
	}
	if err := s.Log().GetLog(1, &raft.Log{}); err != raft.ErrLogNotFound {
		t.Errorf("without its archive: %v", err)
	}
	if err := s.current.PutChunks(c.Digest, c.Chunks()[:1]); err != nil {
		t.Fatal(err)
	}
	if err := s.Log().GetLog(1, &raft.Log{}); err != nil {
		t.Errorf("with its chunk: %v", err)
	}
	if err := s.Log().GetLog(2, &raft.Log{}); err != raft.ErrLogNotFound {
		t.Errorf("without its chunk: %v", err)
	}
}

func TestGetLog_CorruptPayload(t *testing.T) {
	s, c := newMember(t), newArchive(100, 1)
	if err := s.Log().StoreLogs(c.logs(1)); err != nil {
		t.Fatal(err)
	}
	tx, err := s.current.ReadArchive(c.Digest)
	if err != nil {
		t.Fatal(err)
	}
	db := tx.DB()
	tx.End()
	err = db.Update(func(tx *bolt.Tx) error {
		return tx.Bucket([]byte("chunks")).Bucket([]byte{0, 0, 0, 0}).Put([]byte("payload"), make([]byte, 100))
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Log().GetLog(1, &raft.Log{}); err == nil || err == raft.ErrLogNotFound {
		t.Errorf("got %v", err)
	}
}

func TestStoreLog_RejectsGap(t *testing.T) {
	s := newMember(t)
	s.commit(commandAt(1, profile("a")))
	if err := s.Log().StoreLog(commandAt(3, profile("b"))); err == nil {
		t.Error("entry 3 was stored after entry 1")
	}
}

func TestDeleteRange_KeepsPayload(t *testing.T) {
	s, c := newMember(t), newArchive(2*fsm.ChunkSize+7, 1)
	if err := s.Log().StoreLogs(c.logs(1)); err != nil {
		t.Fatal(err)
	}
	if err := s.Log().DeleteRange(1, 3); err != nil {
		t.Fatal(err)
	}
	if has, err := s.Log().HasStub(c.Digest); has || err != nil {
		t.Errorf("stub: %v, %v", has, err)
	}
	s.wantArchive(c)
}
