package binary

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestCache_RehashesChangedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "file")
	var c ImageCache
	for _, text := range []string{"one", "two", "another"} {
		tmp := path + ".tmp"
		if err := errors.Join(os.WriteFile(tmp, bytes.Repeat([]byte(text), 2), 0o600), os.Rename(tmp, path)); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			want, bad := ImageOf(path)
			if got, err := c.Of(path); err != nil || bad != nil || got != want {
				t.Errorf("%s: %s, %v; want %s, %v", text, got, err, want, bad)
			}
			f, err := os.Open(path)
			if err != nil {
				t.Fatal(err)
			}
			if got, err := c.OfFile(f); err != nil || got != want {
				t.Errorf("%s, as an open file: %s, %v; want %s", text, got, err, want)
			}
			f.Close()
		}
	}
}

// A rename, as in a swap, keeps a file's identity; a write does not.
func TestFileID_SurvivesRenameNotWrite(t *testing.T) {
	path := filepath.Join(t.TempDir(), "next")
	if err := os.WriteFile(path, []byte("new"), 0o700); err != nil {
		t.Fatal(err)
	}
	hashed, _, err := IdentifyPath(path)
	if err != nil {
		t.Fatal(err)
	}
	holds := func() bool {
		t.Helper()
		f, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		same, err := hashed.Holds(int(f.Fd()))
		if err != nil {
			t.Fatal(err)
		}
		return same
	}
	renamed := path + "-renamed"
	if err := os.Rename(path, renamed); err != nil {
		t.Fatal(err)
	}
	path = renamed
	if !holds() {
		t.Error("Holds = false after a rename")
	}
	for written := int64(0); written <= hashed.Changed; { // file timestamps are coarse
		if err := os.WriteFile(path, []byte("bad"), 0o700); err != nil {
			t.Fatal(err)
		}
		info, err := os.Stat(path)
		if err != nil {
			t.Fatal(err)
		}
		written = info.ModTime().UnixNano()
	}
	if holds() {
		t.Error("Holds = true after a write")
	}
}
