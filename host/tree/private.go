package tree

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"
)

// A package has no owners, and its files are readable for all. This file keeps the protection that a host has given to
// the files and directories at the same paths.

const accessACL = "system.posix_acl_access"

// isPrivate reports whether some user may be unable to read a file, or to list or enter a directory.
func isPrivate(file string, info fs.FileInfo) bool {
	open := fs.FileMode(0o044)
	if info.IsDir() {
		open = 0o055
	}
	if info.Mode()&open != open {
		return true
	}
	size, err := unix.Lgetxattr(file, accessACL, nil) // an entry may keep one user out
	return err == nil && size > 0
}

// exposure is a file of a new tree that lacks the protection of the one that it replaces.
type exposure struct {
	from, to string
	old, new fs.FileInfo
}

// KeepPrivate gives each file and directory of the tree in next the owner, the read permissions and the ACL of the one
// that it replaces, if that is private. current is the tree in use, or "" if the host's paths are no links yet.
func (l Layout) KeepPrivate(current, next string) error {
	return l.exposures(current, next, func(e exposure) error {
		if err := copyAccess(e.from, e.to, e.old); err != nil {
			return err
		}
		copied, err := os.Stat(e.to) // it has lost its group's permissions if the group could not be set
		if err != nil {
			return err
		}
		if e.new.IsDir() {
			return denyWrites(e.to)
		}
		mode := copied.Mode()&0o444 | 0o400
		if e.new.Mode()&0o111 != 0 {
			mode |= mode>>2 | copied.Mode()&0o111
		}
		return os.Chmod(e.to, mode)
	})
}

// Exposes reports whether the tree in next would show a file that is private now. Both trees are as for KeepPrivate.
func (l Layout) Exposes(current, next string) (exposes bool, err error) {
	err = l.exposures(current, next, func(e exposure) error {
		exposes = true
		return nil
	})
	return exposes, err
}

func (l Layout) exposures(current, next string, visit func(exposure) error) error {
	next, err := filepath.EvalSymlinks(next)
	if err != nil {
		return err
	}
	compare := func(from string, old fs.FileInfo, path string) error {
		if old.Mode()&fs.ModeSymlink != 0 || !isPrivate(from, old) {
			return nil
		}
		to, err := filepath.EvalSymlinks(next + path) // the new version may have moved it, and left a link
		if err != nil || !Within(to, next) {
			return nil
		}
		info, err := os.Stat(to)
		if err != nil {
			return err
		}
		protected := isPrivate(to, info) && !isWider(info, old)
		if protected || info.IsDir() != old.IsDir() {
			return nil
		}
		return visit(exposure{from: from, to: to, old: old, new: info})
	}
	onHost := l.parents()
	if current == "" {
		onHost = append(onHost, l.Paths...)
	}
	for _, path := range onHost {
		from, err := filepath.EvalSymlinks(l.Root + path)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return err
		}
		info, err := os.Stat(from)
		if err != nil {
			return err
		}
		if err := compare(from, info, path); err != nil {
			return err
		}
	}
	if current == "" {
		return nil
	}
	for _, path := range l.Paths {
		err := filepath.Walk(current+path, func(file string, info fs.FileInfo, err error) error {
			if errors.Is(err, fs.ErrNotExist) { // the tree lacks the path, or the service has deleted a cache
				return nil
			}
			if err != nil {
				return err
			}
			return compare(file, info, file[len(current):])
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// isWider reports whether a private file has readers that the old one lacks.
func isWider(info, old fs.FileInfo) bool {
	otherGroup := info.Sys().(*syscall.Stat_t).Gid != old.Sys().(*syscall.Stat_t).Gid
	if otherGroup && info.Mode()&0o040 != 0 {
		return true
	}
	return info.Mode()&^old.Mode()&0o044 != 0
}

// HiddenBy returns a directory that keeps other users from the target of a host path, but not from a copy in
// dir. That happens if a link leads into a private directory. It returns "" if there is none.
func (l Layout) HiddenBy(path, dir string) string {
	real, err := filepath.EvalSymlinks(l.Root + path)
	if err != nil {
		return ""
	}
	for above := path; above != "/"; above = filepath.Dir(above) { // the copy gets the modes of these
		if isClosed(l.Root + above) {
			return ""
		}
	}
	root, _ := filepath.EvalSymlinks(l.Root + "/") // it has just been resolved as a part of the path
	for above := filepath.Dir(real); !Within(root, above); above = filepath.Dir(above) {
		if isClosed(above) && !Within(dir, above) {
			return above
		}
	}
	return ""
}

// isClosed reports whether other users can neither read a file, nor enter a directory.
func isClosed(file string) bool {
	info, err := os.Stat(file)
	if err != nil {
		return false
	}
	if info.IsDir() {
		return info.Mode()&0o001 == 0
	}
	return info.Mode()&0o004 == 0
}
