package tree

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// marker is a file that releases up to 1.8 have put into each unpacked tree. It is not listed in the tree's index.
const marker = ".theseus-neighbours"

// parents returns the directories above the adopted paths, except /. A directory precedes those in it.
func (l Layout) parents() (dirs []string) {
	for _, path := range l.Paths {
		for dir := filepath.Dir(path); dir != "/"; dir = filepath.Dir(dir) {
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs)
}

// LinkNeighbours adds to the tree in dir a link to each host file that is next to an adopted path or next to
// one of its parents. A program that looks for its files or configuration relative to its real path, as with
// $ORIGIN/../lib, then finds them as it did before the adoption.
func (l Layout) LinkNeighbours(dir string) error {
	for _, parent := range l.parents() {
		if info, err := os.Lstat(dir + parent); err == nil && !info.IsDir() {
			if err := os.Remove(dir + parent); err != nil { // the tree's entry has so far been a link to the host's directory
				return err
			}
		}
		if err := MakeDirs(dir + parent); err != nil {
			return err
		}
		entries, err := os.ReadDir(l.Root + parent)
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrPermission) { // skip a directory that this user cannot read, such as /home
			return err
		}
		for _, e := range entries {
			path := parent + "/" + e.Name()
			if l.leadsTo(path) || IsCache(path) || strings.Contains(e.Name(), ".theseus-") || e.Name() == "theseus-services" {
				continue
			}
			if err := os.Symlink(l.Root+path, dir+path); err != nil && !errors.Is(err, fs.ErrExist) {
				return err
			}
		}
	}
	return nil
}

// CopyParents copies the owners, modes and ACLs of the directories above the adopted paths from the host to
// the tree. It removes write permission, because a file that the service created there would be missing on
// the host and in the next tree.
func (l Layout) CopyParents(dir string) error {
	for _, parent := range l.parents() {
		from, err := filepath.EvalSymlinks(l.Root + parent)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		info, statErr := os.Stat(from)
		if err = errors.Join(err, statErr); err == nil {
			err = errors.Join(copyAccess(from, dir+parent, info), denyWrites(dir+parent))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// denyWrites lets only this user and root write in a directory. The group's bits also mask its ACL.
func denyWrites(dir string) error {
	info, err := os.Stat(dir)
	if err != nil {
		return err
	}
	if int(info.Sys().(*syscall.Stat_t).Uid) == os.Geteuid() {
		return os.Chmod(dir, info.Mode()&^0o022)
	}
	return os.Chmod(dir, info.Mode()&^0o222)
}
