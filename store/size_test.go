package store

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/store/fsm"
)

func TestSizeOf(t *testing.T) {
	s := withArchive(t, newArchive(2*fsm.ChunkSize, 1))
	if err := s.Log().UseFiles(); err != nil {
		t.Fatal(err)
	}
	got, err := SizeOf(s.dir)
	if err != nil {
		t.Fatal(err)
	}
	sum := func(pattern string) (size int64) {
		files, err := filepath.Glob(filepath.Join(s.dir, pattern))
		if err != nil || len(files) == 0 {
			t.Fatalf("%s: %v, %v", pattern, files, err)
		}
		for _, file := range files {
			info, err := os.Stat(file)
			if err != nil {
				t.Fatal(err)
			}
			size += info.Size()
		}
		return size
	}
	want := Size{Records: sum("state/g*/records.db"), Log: sum("raft.db") + sum("raft-wal/*"), Archives: sum("state/g*/archives/*"), Free: got.Free, Disk: got.Disk}
	if got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got.Archives < 2*fsm.ChunkSize || got.Free <= 0 || got.Free > got.Disk {
		t.Errorf("got %+v", got)
	}
}
