package deploy

import (
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
)

// Leftovers returns the files that were set aside for the host paths, with their timestamps.
func Leftovers(s records.Service, paths []string) map[string]time.Time {
	all := map[string]time.Time{}
	for _, path := range paths {
		dir, prefix := filepath.Split(records.Spare(s.Root+path) + "-")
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

// DropLeftovers deletes the files that were set aside, and returns those that have to stay.
func DropLeftovers(s records.Service, paths []string) (kept []string) {
	for file, since := range Leftovers(s, paths) {
		if writtenSince(file, since) || InUse(disk.RealPlace(file)) || os.RemoveAll(file) != nil {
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

// WrittenPrefix begins the name of an old tree that is kept because files were written into it.
const WrittenPrefix = "written-"

// Discard deletes the directory of a tree. If files were written into it, it is renamed instead.
func Discard(s records.Service, image string) error {
	dir := s.TreeDir(image)
	if written, _ := tree.Written(dir, s.Index(image)); len(written) > 0 { // a tree without an index was never used
		if err := os.Rename(dir, s.File(WrittenPrefix+time.Now().UTC().Format("20060102T150405.000000000Z"))); err != nil {
			return err
		}
	}
	if err := os.RemoveAll(s.Index(image)); err != nil {
		return err
	}
	return os.RemoveAll(dir)
}
