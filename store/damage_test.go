package store

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

// exerciseStore opens a store, reads all of it, and writes to it.
func exerciseStore(dir string) error {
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

// contents is a file's data without trailing zeros, and its full size.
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
