package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/theseusd/theseus/store/boltfile"
	"github.com/theseusd/theseus/store/fsm"
)

// used reads and writes all that a store holds, as a member does.
func used(dir string) error {
	s, err := Open(dir, Options{})
	if err != nil {
		return err
	}
	var errs []error
	_, err = s.Digest()
	errs = append(errs, err)
	first, _ := s.Log().FirstIndex()
	last, _ := s.Log().LastIndex()
	for i := first; i <= last && i > 0; i++ {
		errs = append(errs, s.Log().GetLog(i, &raft.Log{}))
	}
	next := &raft.Log{Index: last + 1, Term: 1, Type: raft.LogCommand, Data: profile("next").Encode()}
	errs = append(errs, s.Log().StoreLog(next))
	s.Apply([]Entry{{Index: next.Index, Term: 1, Data: next.Data}})
	errs = append(errs, s.Fault(), s.Close())
	return errors.Join(errs...)
}

func TestGarbageInAPageOfAnyFileIsAnErrorWithFileAndRemedy(t *testing.T) {
	s, c := newMember(t), newArchive(100, 1)
	s.accepted(configAt(1, "n1"), founded(fsm.Level), commandAt(3, c.announced()))
	s.accepted(c.logs(4)...)
	for i := range 30 {
		s.accepted(commandAt(uint64(5+i), profile(strings.Repeat("p", 200)+fmt.Sprint(i))))
	}
	s.close()
	files := contentsBelow(t, s.dir)
	for name, whole := range files {
		if ext := filepath.Ext(name); ext != ".db" && ext != ".wal" {
			continue
		}
		damaged, page := 0, os.Getpagesize()
		for at := 0; at < len(whole.held); at += page {
			dir := t.TempDir()
			for other, c := range files {
				c.write(t, filepath.Join(dir, other))
			}
			bad := contents{held: bytes.Clone(whole.held), size: whole.size}
			copy(bad.held[at:], bytes.Repeat([]byte{[]byte{0x5a, 0xff, 0}[at/page%3]}, page))
			bad.write(t, filepath.Join(dir, name))
			var harm *boltfile.DamagedError
			if err := used(dir); errors.As(err, &harm) {
				damaged++
				if harm.Path != filepath.Join(dir, name) || !strings.Contains(harm.Error(), "--join") {
					t.Errorf("%s, page %d: %v", name, at/page, harm)
				}
			}
		}
		if damaged == 0 {
			t.Errorf("%s: no damage was found", name)
		}
	}
}

// contents are a file's, without the noughts at its end.
type contents struct {
	held []byte
	size int64
}

func contentsBelow(t *testing.T, dir string) map[string]contents {
	t.Helper()
	files := map[string]contents{}
	for _, name := range filesBelow(t, dir) {
		whole, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			t.Fatal(err)
		}
		files[name] = contents{held: bytes.TrimRight(whole, "\x00"), size: int64(len(whole))}
	}
	return files
}

func (c contents) write(t *testing.T, path string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, c.held, 0o600), os.Truncate(path, c.size)); err != nil {
		t.Fatal(err)
	}
}
