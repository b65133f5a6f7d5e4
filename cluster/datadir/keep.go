package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/durable"
)

// keptPrefix begins the name of a copy that Keep has made.
const keptPrefix = "before-upgrade-"

// Keep copies the member's files to a subdirectory that is named after label, unless that exists, and returns its path.
// The copy gets its name once it is whole. The data directory must be locked, with nothing in it open.
func Keep(dir, label string) (string, error) {
	kept := filepath.Join(dir, keptPrefix+filepath.Base(label))
	if _, err := os.Stat(kept); !errors.Is(err, fs.ErrNotExist) {
		return kept, err
	}
	partial := filepath.Join(dir, "."+keptPrefix+"partial")
	err := os.RemoveAll(partial)
	if err == nil {
		err = copyMember(dir, partial)
	}
	if err == nil {
		err = durable.Rename(partial, kept)
	}
	if err != nil {
		return "", errors.Join(fmt.Errorf("keep a copy of the data before it is converted: %w: "+
			"make room for it in %s, and start this member again", err, dir), os.RemoveAll(partial))
	}
	return kept, nil
}

// copyMember copies the member's files, and the records as of staging.
func copyMember(from, to string) error {
	return copyDir(from, to, func(name string) bool {
		return slices.Contains(memberFiles(), name) || strings.HasPrefix(name, "staged-")
	})
}

// copyDir copies the wanted entries of a directory, each with all that is below it. It follows links.
func copyDir(from, to string, wanted func(name string) bool) error {
	entries, err := os.ReadDir(from)
	if err != nil {
		return err
	}
	if err := os.Mkdir(to, 0o700); err != nil {
		return err
	}
	for _, e := range entries {
		if !wanted(e.Name()) {
			continue
		}
		if err := copyEntry(filepath.Join(from, e.Name()), filepath.Join(to, e.Name())); err != nil {
			return err
		}
	}
	return durable.SyncDir(to)
}

func copyEntry(from, to string) error {
	source, err := os.Open(from)
	if err != nil {
		return err
	}
	defer source.Close()
	info, err := source.Stat()
	if err != nil {
		return err
	}
	if info.IsDir() {
		return copyDir(from, to, func(string) bool { return true })
	}
	return durable.Write(to, info.Mode().Perm(), func(w io.Writer) error {
		_, err := io.Copy(w, source)
		return err
	})
}
