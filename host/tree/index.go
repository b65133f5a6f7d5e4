// Package tree writes, copies and verifies the trees of a service: directories that are laid out by host
// path. Each tree has an index of its expected files.
package tree

import (
	"bufio"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/theseusd/theseus/internal/os/durable"
)

// Entry is one line of an index. Its Path and Link are spelled as by indexed.
type Entry struct {
	Path string      `json:"path"` // in the tree: the host path without its leading slash
	Mode fs.FileMode `json:"mode"`
	Link string      `json:"link,omitempty"`
	Sum  string      `json:"sum,omitempty"` // SHA-256 of a file
	Size int64       `json:"size,omitempty"`
	// Modified and Changed are a file's mtime and ctime, in nanoseconds. A comparison with the index rereads
	// the file only if they differ.
	Modified int64 `json:"mtime,omitempty"`
	Changed  int64 `json:"ctime,omitempty"`
}

// describe returns the entry of one file of the tree in dir, without its sum.
func describe(dir, path string) (Entry, error) {
	file := filepath.Join(dir, path)
	info, err := os.Lstat(file)
	if err != nil {
		return Entry{}, err
	}
	e := Entry{Path: path, Mode: info.Mode()}
	switch {
	case info.Mode().IsRegular():
		e.Size, e.Modified, e.Changed = info.Size(), info.ModTime().UnixNano(), info.Sys().(*syscall.Stat_t).Ctim.Nano()
	case info.Mode()&fs.ModeSymlink != 0:
		e.Link, err = os.Readlink(file)
	}
	return e, err
}

func sumOf(file string, buffer []byte) (string, error) {
	f, err := os.Open(file)
	if err != nil {
		return "", err
	}
	defer f.Close()
	sum := sha256.New()
	_, err = io.CopyBuffer(sum, struct{ io.Reader }{f}, buffer)
	return hex.EncodeToString(sum.Sum(nil)), err
}

// walk calls visit with the path of everything in the tree except the marker file, in lexical order.
func walk(dir string, visit func(path string) error) error {
	return filepath.WalkDir(dir, func(file string, _ fs.DirEntry, err error) error {
		if err != nil || file == dir || file == dir+"/"+marker {
			return err
		}
		return visit(file[len(dir)+1:])
	})
}

// WriteIndex reads the tree in dir and writes its index to a file. It returns a digest of the names, modes
// and contents. The digest omits caches and links that point outside the tree, because they differ from host
// to host.
func WriteIndex(dir, index string) (digest []byte, err error) {
	whole, buffer := sha256.New(), make([]byte, 128<<10)
	private := false
	err = durable.Write(index, 0o600, func(w io.Writer) error {
		buffered := bufio.NewWriter(w)
		lines := json.NewEncoder(buffered)
		err := walk(dir, func(path string) error {
			e, err := describe(dir, path)
			if err == nil && e.Mode.IsRegular() {
				e.Sum, err = sumOf(filepath.Join(dir, path), buffer)
			}
			if err != nil {
				return err
			}
			private = private || e.Mode&0o004 == 0
			if !filepath.IsAbs(e.Link) && !IsCache(path) {
				fmt.Fprintf(whole, "%q %o %q %s\n", e.Path, e.Mode, e.Link, e.Sum)
			}
			return lines.Encode(e)
		})
		return errors.Join(err, buffered.Flush())
	})
	if err == nil && !private { // the sum of a private file would let others test guesses at its content
		err = os.Chmod(index, 0o644)
	}
	return whole.Sum(nil), err
}

// ReadIndex calls visit for each entry of an index.
func ReadIndex(index string, visit func(Entry) error) error {
	f, err := os.Open(index)
	if err != nil {
		return err
	}
	defer f.Close()
	for lines := json.NewDecoder(f); lines.More(); {
		var e Entry
		if err := lines.Decode(&e); err != nil {
			return fmt.Errorf("read %s: %w", index, err)
		}
		if err := visit(e); err != nil {
			return err
		}
	}
	return nil
}

// Change is a difference between a tree and its index.
type Change struct {
	Path    string // on the host
	Written bool   // the file was added, or has other contents
	what    string
}

// String describes the change, as in "/usr/bin/etcd was changed".
func (c Change) String() string { return c.Path + " " + c.what }

// IsCache reports whether a path is, or lies in, a cache that a runtime writes beside its code.
func IsCache(path string) bool {
	return strings.Contains(path+"/", "/__pycache__/") || strings.Contains(path+"/", "/node_modules/.cache/")
}

// Written returns the files that were added to the tree in dir or changed in it.
func Written(dir, index string) (paths []string, err error) {
	changes, err := Changes(dir, index)
	for _, change := range changes {
		if change.Written {
			paths = append(paths, change.Path)
		}
	}
	return paths, err
}

// Changes lists how the tree in dir differs from its index. Caches do not count.
func Changes(dir, index string) ([]Change, error) {
	var changes []Change
	known, buffer := map[string]struct{}{}, make([]byte, 128<<10)
	names := realNames{dir: dir}
	err := ReadIndex(index, func(want Entry) error {
		want.Path = names.next(want.Path)
		known[want.Path] = struct{}{}
		if IsCache(want.Path) {
			return nil
		}
		change, err := compare(dir, want, buffer)
		if change.what != "" {
			changes = append(changes, change)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	err = walk(dir, func(path string) error {
		if _, listed := known[path]; !listed && !IsCache(path) {
			changes = append(changes, Change{"/" + path, true, "was added"})
		}
		return nil
	})
	if errors.Is(err, fs.ErrNotExist) && len(changes) > 0 {
		err = nil // the whole tree was deleted
	}
	return changes, err
}

func compare(dir string, want Entry, buffer []byte) (Change, error) {
	path := "/" + want.Path
	changed := Change{path, true, "was changed"}
	got, err := describe(dir, want.Path)
	switch {
	case errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR):
		return Change{Path: path, what: "was deleted"}, nil
	case err != nil:
		return Change{}, err
	case got.Mode.Type() != want.Mode.Type() || indexed(got.Link) != want.Link || got.Size != want.Size:
		return changed, nil
	}
	if got.Modified != want.Modified || got.Changed != want.Changed {
		if sum, err := sumOf(filepath.Join(dir, want.Path), buffer); err != nil || sum != want.Sum {
			return changed, err
		}
	}
	if got.Mode != want.Mode {
		return Change{Path: path, what: fmt.Sprintf("has the mode %v instead of %v", got.Mode, want.Mode)}, nil
	}
	return Change{}, nil
}
