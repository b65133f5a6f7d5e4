//go:build !race || sweep

package store

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"testing"

	"github.com/hashicorp/raft"
	"pgregory.net/rapid"

	"github.com/theseusd/theseus/store/fsm"
)

func TestReplay_EveryCommandType(t *testing.T) {
	s := newMember(t)
	copies := []string{s.copyAt("0")}
	for i, l := range scenarioLog() {
		s.commit(l)
		if i%9 == 0 {
			copies = append(copies, s.copyAt(fmt.Sprint(i)))
		}
	}
	want := s.digest()
	for i, path := range copies {
		if r := s.replayed(path); r.Digest != want || r.Count == 0 && i == 0 {
			t.Errorf("copy %d: %d commands make %s, not %s", i, r.Count, r.Digest, want)
		}
	}
}

func TestReplay_RandomCommands(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		s := newMember(t)
		commands := scenario()
		n := rapid.IntRange(1, 40).Draw(rt, "commands")
		from := rapid.IntRange(0, n).Draw(rt, "copy after")
		path := s.copyAt("copy")
		for i := range n {
			if i == from {
				path = s.copyAt("copy")
			}
			// Commands come out of order and some twice, so most get a conflict.
			var command fsm.Command
			if err := json.Unmarshal(rapid.SampledFrom(commands).Draw(rt, "command"), &command); err != nil {
				rt.Fatal(err)
			}
			if rapid.Bool().Draw(rt, "afresh") {
				command.ID = rand.Text()
			}
			s.commit(commandAt(uint64(i+1), command))
		}
		if r := s.replayed(path); r.Digest != s.digest() {
			rt.Errorf("%d commands replayed to different records", r.Count)
		}
		s.close()
		s.Store = nil
	})
}

// twoLogs applies the same random operations to the store's log and to Raft's in-memory log.
type twoLogs struct {
	own    *member
	model  *raft.InmemStore
	chunks []fsm.Chunk
	next   uint64
}

func (s *twoLogs) append(t *rapid.T) {
	var logs []*raft.Log
	for range rapid.IntRange(1, 5).Draw(t, "entries") {
		logs = append(logs, s.entry(t, s.next))
		s.next++
	}
	if err := errors.Join(s.model.StoreLogs(logs), s.own.Log().StoreLogs(logs)); err != nil {
		t.Fatalf("store: %v", err)
	}
}

func (s *twoLogs) entry(t *rapid.T, index uint64) *raft.Log {
	l := &raft.Log{Index: index, Term: rapid.Uint64Range(1, 9).Draw(t, "term")}
	switch rapid.IntRange(0, 2).Draw(t, "kind") {
	case 0:
		l.Type = raft.LogType(rapid.IntRange(0, 5).Draw(t, "type"))
		l.Data = append([]byte{'{'}, rapid.SliceOfN(rapid.Byte(), 0, 50).Draw(t, "data")...)
		l.Extensions = rapid.SliceOfN(rapid.Byte(), 0, 5).Draw(t, "extensions")
	case 1:
		l.Data = rapid.SliceOfN(rapid.Byte(), 0, 50).Draw(t, "rubbish")
	case 2:
		l.Data = fsm.EncodeChunk(rapid.SampledFrom(s.chunks).Draw(t, "chunk"))
	}
	return l
}

func (s *twoLogs) delete(t *rapid.T, from, to uint64) {
	if err := errors.Join(s.model.DeleteRange(from, to), s.own.Log().DeleteRange(from, to)); err != nil {
		t.Fatalf("delete %d to %d: %v", from, to, err)
	}
}

// compact takes a snapshot and removes the entries that it covers.
func (s *twoLogs) compact(t *rapid.T) {
	first, _ := s.model.FirstIndex()
	last, _ := s.model.LastIndex()
	if last == 0 {
		return
	}
	var at raft.Log
	if err := s.model.GetLog(rapid.Uint64Range(first, last).Draw(t, "through"), &at); err != nil {
		t.Fatal(err)
	}
	if err := (Snapshots{s.own.Store}).recordSnapshot(raft.SnapshotMeta{Index: at.Index, Term: at.Term}); err != nil {
		t.Fatal(err)
	}
	s.delete(t, first, at.Index)
}

// truncate removes unapplied entries from the end.
func (s *twoLogs) truncate(t *rapid.T) {
	last, _ := s.model.LastIndex()
	if last <= s.own.Applied() {
		return
	}
	s.next = rapid.Uint64Range(s.own.Applied()+1, last).Draw(t, "from")
	s.delete(t, s.next, last)
}

// toFiles occasionally moves the entries to WAL files for the rest of the run.
func (s *twoLogs) toFiles(t *rapid.T) {
	if rapid.IntRange(0, 4).Draw(t, "now") > 0 {
		return
	}
	if err := s.own.Log().UseFiles(); err != nil {
		t.Fatal(err)
	}
}

func TestLog_MatchesInmemStore(t *testing.T) {
	all := []fsm.Chunk{
		{Digest: [32]byte{1}, Number: 0, Payload: newArchive(20_000, 1).Bytes}, // more than a page
		{Digest: [32]byte{1}, Number: 1, Payload: []byte("last")},
		{Digest: [32]byte{2}, Number: 7, Payload: []byte("other")},
	}
	outer := t
	rapid.Check(t, func(t *rapid.T) {
		s := &twoLogs{own: &member{t: outer, dir: outer.TempDir()}, model: raft.NewInmemStore(), chunks: all, next: 1}
		s.own.reopen()
		defer s.own.close()
		t.Repeat(map[string]func(*rapid.T){
			"append":   s.append,
			"compact":  s.compact,
			"truncate": s.truncate,
			"reopen":   func(*rapid.T) { s.own.reopen() },
			"to files": func(t *rapid.T) { s.toFiles(t) },
			"":         func(t *rapid.T) { sameLog(t, s.model, s.own.Log()) },
		})
	})
}

func TestStableStore_MatchesInmem(t *testing.T) {
	outer := t
	rapid.Check(t, func(t *rapid.T) {
		s := &member{t: outer, dir: outer.TempDir()}
		s.reopen()
		defer s.close()
		model := raft.NewInmemStore()
		text := func(v []byte, err error) string { return fmt.Sprint(v, err) }
		for range 20 {
			key := []byte(rapid.SampledFrom([]string{"CurrentTerm", "LastVoteCand"}).Draw(t, "key"))
			value := rapid.SliceOfN(rapid.Byte(), 1, 9).Draw(t, "value")
			if rapid.Bool().Draw(t, "set") {
				if err := errors.Join(model.Set(key, value), s.Log().Set(key, value)); err != nil {
					t.Fatal(err)
				}
			}
			if got, want := text(s.Log().Get(key)), text(model.Get(key)); got != want {
				t.Fatalf("%s is %s, want %s", key, got, want)
			}
		}
	})
}
