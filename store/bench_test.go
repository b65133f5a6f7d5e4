package store

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// benchBatch is the number of chunks that Raft appends at once under load. benchArchive is the number of
// chunks in the package: 64 MiB.
const (
	benchBatch   = 8
	benchArchive = 128
)

// BenchmarkAppendChunks compares the log with a plain file that is synced equally often.
func BenchmarkAppendChunks(b *testing.B) {
	c := newArchive(benchArchive*fsm.ChunkSize, 1)
	b.Run("log", func(b *testing.B) {
		b.SetBytes(int64(len(c.Bytes)))
		for i := range b.N {
			appendToLog(b, c, fmt.Sprint(i))
		}
	})
	b.Run("file", func(b *testing.B) {
		b.SetBytes(int64(len(c.Bytes)))
		for i := range b.N {
			appendToFile(b, c, filepath.Join(b.TempDir(), fmt.Sprint(i)))
		}
	})
}

func appendToLog(b *testing.B, c archive, name string) {
	b.StopTimer()
	s, err := Open(filepath.Join(b.TempDir(), name), Options{})
	if err != nil {
		b.Fatal(err)
	}
	logs := c.logs(1)
	b.StartTimer()
	for ; len(logs) > 0; logs = logs[benchBatch:] {
		if err := s.Log().StoreLogs(logs[:benchBatch]); err != nil {
			b.Fatal(err)
		}
	}
	b.StopTimer()
	if err := s.Close(); err != nil {
		b.Fatal(err)
	}
	b.StartTimer()
}

func appendToFile(b *testing.B, c archive, path string) {
	f, err := os.Create(path)
	if err != nil {
		b.Fatal(err)
	}
	for rest := c.Bytes; len(rest) > 0; rest = rest[benchBatch*fsm.ChunkSize:] {
		if _, err := f.Write(rest[:benchBatch*fsm.ChunkSize]); err != nil {
			b.Fatal(err)
		}
		if err := f.Sync(); err != nil {
			b.Fatal(err)
		}
	}
	if err := errors.Join(f.Close(), os.Remove(path)); err != nil {
		b.Fatal(err)
	}
}

func BenchmarkGetChunk(b *testing.B) {
	s, c := newMember(b), newArchive(benchArchive*fsm.ChunkSize, 1)
	if err := s.Log().StoreLogs(c.logs(1)); err != nil {
		b.Fatal(err)
	}
	b.SetBytes(fsm.ChunkSize)
	b.ResetTimer()
	for i := range b.N {
		if err := s.Log().GetLog(uint64(i%benchArchive)+1, &raft.Log{}); err != nil {
			b.Fatal(err)
		}
	}
}

func BenchmarkApplyCommands(b *testing.B) {
	for _, batch := range []int{1, 8} {
		b.Run(fmt.Sprint(batch), func(b *testing.B) {
			s := newMember(b)
			for i := 0; i < b.N; i += batch {
				var entries []Entry
				for k := range batch {
					index := uint64(i + k + 1)
					entries = append(entries, Entry{Index: index, Term: 1, Data: fsm.New(fsm.OpProbe, fsm.Probe{}).Encode()})
				}
				s.Store.Apply(entries)
			}
		})
	}
}

// BenchmarkActs compares writes with and without an entry in a full audit trail.
func BenchmarkActs(b *testing.B) {
	s := newMember(b)
	index := uint64(0)
	apply := func(b *testing.B, c fsm.Command) {
		b.Helper()
		index++
		if a := s.Store.Apply([]Entry{{Index: index, Term: 1, Data: c.Encode()}})[0]; a.Err() != nil {
			b.Fatal(a.Err())
		}
	}
	apply(b, fsm.New(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: "web"}}))
	set := fsm.New(fsm.OpParamSet, fsm.ParamSet{Profile: "web", Key: "port", Value: "8080"})
	var full []Entry
	for range 10_000 { // fill the trail
		index++
		set.ID = rand.Text()
		full = append(full, Entry{Index: index, Term: 1, Data: set.GivenBy(model.Actor{By: "admin", From: "192.0.2.1", Through: "n1"}, fsm.Level).Encode()})
	}
	s.Store.Apply(full)
	b.Run("plain", func(b *testing.B) {
		for range b.N {
			set.ID = rand.Text()
			apply(b, set)
		}
	})
	b.Run("given", func(b *testing.B) {
		for range b.N {
			set.ID = rand.Text()
			apply(b, set.GivenBy(model.Actor{By: "admin", From: "192.0.2.1", Through: "n1"}, fsm.Level))
		}
	})
}
