package host

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/service/host/hazard"
	"github.com/theseusd/theseus/internal/service/host/tree"
)

// This file deletes files that Theseus no longer needs, unless they are in use or were written to.

// setAside renames the temporary file next to a file (see spare), if there is one, to a name with a
// timestamp.
func setAside(file string) error {
	info, err := os.Lstat(spare(file))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode()&fs.ModeSymlink != 0:
		return os.Remove(spare(file))
	}
	return os.Rename(spare(file), spare(file)+"-"+strconv.FormatInt(time.Now().UnixNano(), 10))
}

// leftovers returns the files that were set aside for the host paths, with their timestamps.
func (s service) leftovers(paths []string) map[string]time.Time {
	all := map[string]time.Time{}
	for _, path := range paths {
		dir, prefix := filepath.Split(spare(s.root+path) + "-")
		entries, _ := os.ReadDir(dir) // the path may not exist yet
		for _, e := range entries {
			if stamp, ours := strings.CutPrefix(e.Name(), prefix); ours {
				nanoseconds, _ := strconv.ParseInt(stamp, 10, 64)
				all[dir+e.Name()] = time.Unix(0, nanoseconds)
			}
		}
	}
	return all
}

// dropLeftovers deletes the files that were set aside, and returns those that have to stay.
func (s service) dropLeftovers(paths []string) (kept []string) {
	for file, since := range s.leftovers(paths) {
		if writtenSince(file, since) || hazard.Used(realPlace(file)) || os.RemoveAll(file) != nil {
			kept = append(kept, file)
		}
	}
	return kept
}

func writtenSince(top string, since time.Time) (written bool) {
	err := filepath.Walk(top, func(file string, info fs.FileInfo, err error) error {
		written = written || err == nil && info.Mode().IsRegular() && info.ModTime().After(since) && !tree.IsCache(file)
		return err
	})
	return written || err != nil
}

// writtenPrefix begins the name of an old tree that is kept because files were written into it.
const writtenPrefix = "written-"

// discard deletes the directory of a tree. If files were written into it, it is renamed instead.
func (s service) discard(image string) error {
	dir := s.treeDir(image)
	if written, _ := tree.Written(dir, s.index(image)); len(written) > 0 { // a tree without an index was never used
		if err := os.Rename(dir, s.file(writtenPrefix+time.Now().UTC().Format("20060102T150405.000000000Z"))); err != nil {
			return err
		}
	}
	return errors.Join(os.RemoveAll(s.index(image)), os.RemoveAll(dir))
}

// treeDirs returns the images of all tree directories, including incomplete ones.
func (s service) treeDirs() (images []string, err error) {
	entries, err := os.ReadDir(s.dir())
	for _, e := range entries {
		if image := "sha256:" + e.Name(); validImage().MatchString(image) {
			images = append(images, image)
		}
	}
	return images, err
}
