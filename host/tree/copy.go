package tree

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// Capture copies the target of a host path to a new file or directory, and adds the links that point outside
// the tree to l.Links. It does not sync.
func (l Layout) Capture(path, to string) error {
	from, err := filepath.EvalSymlinks(l.Root + path)
	if err != nil {
		return err
	}
	if err := MakeDirs(filepath.Dir(to)); err != nil {
		return err
	}
	return copyAll(from, to, func(below, target string) string {
		if !l.staysInside(path+below, target) {
			target = absolute(filepath.Dir(from+below), target)
			l.Links[path+below] = target
		}
		return target
	})
}

// Restore copies a file or directory from a tree to a new path. It does not sync.
func Restore(from, to string) error {
	from, err := filepath.EvalSymlinks(from)
	if err != nil {
		return err
	}
	return copyAll(from, to, func(_, target string) string { return target })
}

// MakeWritable lets the owner write each file and directory at or below top.
func MakeWritable(top string) error {
	return walkInfo(top, func(file string, info fs.FileInfo) error {
		if info.Mode()&fs.ModeSymlink != 0 || info.Mode()&0o200 != 0 {
			return nil
		}
		return os.Chmod(file, info.Mode()|0o200)
	})
}

// Difference returns the first relative path at which a copy differs from its original in type, size or time.
// It does not compare caches or the targets of links.
func Difference(original, copied string) (below string, differs bool, err error) {
	for _, pair := range [][2]string{{original, copied}, {copied, original}} {
		err := walkInfo(pair[0], func(file string, one fs.FileInfo) error {
			path := file[len(pair[0]):]
			other, err := os.Lstat(pair[1] + path)
			if IsCache(path) || err == nil && one.Mode().Type() == other.Mode().Type() &&
				(!one.Mode().IsRegular() || one.Size() == other.Size() && sameTime(one.ModTime(), other.ModTime())) {
				return nil
			}
			below, differs = path, true
			return fs.SkipAll
		})
		if err != nil || differs {
			return below, differs, err
		}
	}
	return "", false, nil
}

// sameTime compares two file times, allowing for a file system that stores only whole seconds.
func sameTime(a, b time.Time) bool {
	return a.Equal(b) || a.Unix() == b.Unix() && min(a.Nanosecond(), b.Nanosecond()) == 0
}

func walkInfo(top string, visit func(file string, info fs.FileInfo) error) error {
	return filepath.Walk(top, func(file string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		return visit(file, info)
	})
}

// copyAll copies a file or directory with its owners, modes, attributes, times and hard links. For each
// symlink, retarget returns the target that the copy should have, given the link's path relative to the
// source.
func copyAll(from, to string, retarget func(below, target string) string) error {
	copies := map[[2]uint64]string{} // by device and inode
	return walkInfo(from, func(file string, info fs.FileInfo) (err error) {
		below, stat := file[len(from):], info.Sys().(*syscall.Stat_t)
		switch inode := [2]uint64{uint64(stat.Dev), stat.Ino}; {
		case info.Mode()&fs.ModeSymlink != 0:
			target, err := os.Readlink(file)
			if err != nil {
				return err
			}
			return os.Symlink(retarget(below, target), to+below)
		case info.IsDir():
			err = os.Mkdir(to+below, 0o700)
		case !info.Mode().IsRegular():
			return fmt.Errorf("%s is a device, a pipe or a socket, and cannot be copied", file)
		case copies[inode] != "":
			return os.Link(copies[inode], to+below)
		default:
			copies[inode], err = to+below, copyFile(file, to+below)
		}
		if err != nil {
			return err
		}
		return errors.Join(copyAccess(file, to+below, info), os.Chtimes(to+below, info.ModTime(), info.ModTime()))
	})
}

// copyAccess copies the owner, the mode and the extended attributes, which hold ACLs and labels.
// A file loses its setuid and setgid bits and its capabilities. If this user cannot give it its group, the new group
// gets no more than other users.
func copyAccess(from, to string, info fs.FileInfo) error {
	owner, mode := info.Sys().(*syscall.Stat_t), info.Mode().Perm()
	if os.Geteuid() == 0 {
		if err := os.Lchown(to, int(owner.Uid), int(owner.Gid)); err != nil {
			return err
		}
	} else if os.Lchown(to, -1, int(owner.Gid)) != nil {
		mode &^= 0o070 &^ (mode << 3)
	}
	if err := copyAttributes(from, to); err != nil {
		return err
	}
	if info.IsDir() {
		mode |= info.Mode()&(fs.ModeSetgid|fs.ModeSticky) | 0o700
	}
	return os.Chmod(to, mode)
}

func copyAttributes(from, to string) error {
	if size, _ := unix.Llistxattr(from, nil); size <= 0 { // no attributes, or the file system does not support them
		return nil
	}
	names, value := make([]byte, 64<<10), make([]byte, 64<<10) // the kernel's limits
	size, err := unix.Llistxattr(from, names)
	if err != nil {
		return &os.PathError{Op: "list the attributes of", Path: from, Err: err}
	}
	for name := range strings.SplitSeq(strings.TrimSuffix(string(names[:size]), "\x00"), "\x00") {
		if !strings.HasPrefix(name, "user.") && !strings.HasPrefix(name, "system.posix_acl_") && (name != "security.selinux" || os.Geteuid() != 0) {
			continue
		}
		size, err := unix.Lgetxattr(from, name, value)
		if err == nil {
			err = unix.Lsetxattr(to, name, value[:size], 0)
		}
		if err != nil {
			return fmt.Errorf("copy the attribute %s of %s: %w", name, from, err)
		}
	}
	return nil
}

func copyFile(from, to string) error {
	source, err := os.OpenFile(from, os.O_RDONLY|syscall.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer source.Close()
	f, err := os.OpenFile(to, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, source)
	return errors.Join(err, f.Close())
}
