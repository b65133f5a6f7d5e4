package store

import (
	"testing"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/raftlog"
)

// Regression: deleting a log of several leaves at once made bbolt's cursor loop forever.
func TestLog_DeleteRangeAcrossManyPages(t *testing.T) {
	s, err := Open(t.TempDir(), Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	const entries = 200
	for i := range uint64(entries) {
		l := &raft.Log{Index: i + 1, Term: 1, Type: raft.LogCommand, Data: fsm.New(fsm.OpProbe, fsm.Probe{Member: string(make([]byte, 100))}).Encode()}
		if err := s.Log().StoreLog(l); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.Log().DeleteRange(1, entries); err != nil {
		t.Fatal(err)
	}
	if first, last := ends(s.Log()); first != 0 || last != 0 {
		t.Errorf("an empty log goes from %d to %d", first, last)
	}
}

func ends(l *raftlog.Log) (first, last uint64) {
	first, _ = l.FirstIndex() // never fails
	last, _ = l.LastIndex()
	return first, last
}
