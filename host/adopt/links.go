package adopt

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
)

// link replaces a host path with a symlink that goes through the "current" link, and reports whether it did.
// The installed file is moved to the path's temporary name; see spare.
func link(s records.Service, path string) (swapped bool, err error) {
	file := s.Root + path
	if err := setAside(file); err != nil || s.Linked(path) { // first move away any temporary file left by an interrupted adoption
		return false, err
	}
	if err := tree.MakeDirs(filepath.Dir(file)); err != nil {
		return false, err
	}
	err = swapForLink(file, s.File(records.CurrentLink)+path)
	return s.Linked(path), err
}

// swapForLink atomically replaces a file with a link. The file is moved to its temporary name; see spare.
func swapForLink(file, target string) error {
	if err := os.Symlink(target, records.Spare(file)); err != nil {
		return err
	}
	if err := swapSpare(file); err != nil {
		return errors.Join(err, setAside(file))
	}
	return nil
}

// swapSpare exchanges a file, which need not exist, with the one at its temporary name. It deletes neither.
func swapSpare(file string) error {
	err := exchangeFiles(records.Spare(file), file)
	switch {
	case errors.Is(err, unix.ENOENT):
		err = os.Rename(records.Spare(file), file)
	case errors.Is(err, unix.EINVAL) && !disk.IsDir(file) && !disk.IsDir(records.Spare(file)): // the file system cannot exchange files, for example NFS
		err = exchangeByRenames(records.Spare(file), file)
	case err != nil:
		err = fmt.Errorf("exchange %s in one step: %w (NFS and the lower layer of an overlay do not allow it: name the files in the directory instead)", file, err)
	}
	if err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(file))
}

// exchangeByRenames replaces file with spare in one step, and then gives the old file the name of spare.
func exchangeByRenames(spare, file string) error {
	second := spare + "-0"
	if err := os.Link(file, second); err != nil {
		return err
	}
	if err := os.Rename(spare, file); err != nil {
		os.Remove(second) // it would fail the next attempt
		return err
	}
	return os.Rename(second, spare)
}

func exchangeFiles(one, other string) error {
	return unix.Renameat2(unix.AT_FDCWD, one, unix.AT_FDCWD, other, unix.RENAME_EXCHANGE)
}

// cannotExchange reports whether err means that two files are on different mounts, or on a file system that
// cannot exchange files atomically.
func cannotExchange(err error) bool { return errors.Is(err, unix.EXDEV) || errors.Is(err, unix.EINVAL) }

// putBack undoes link.
func putBack(s records.Service, path string) error {
	file := s.Root + path
	if !disk.Exists(records.Spare(file)) {
		return durable.Remove(file)
	}
	if err := swapSpare(file); err != nil {
		return err
	}
	return setAside(file)
}

// checkUnchanged fails if the original file of a linked path, now at its temporary name, differs from its
// copy in the tree in dir.
func checkUnchanged(s records.Service, path, dir string) error {
	original := records.Spare(s.Root + path)
	if !disk.Exists(original) || disk.IsLink(original) {
		return nil
	}
	below, differs, err := tree.Difference(original, dir+path)
	if err == nil && differs {
		err = host.Refused("%s was not adopted, because %s was written during the adoption: leave it out of the manifest's files field", s.Name, s.Root+path+below)
	}
	return err
}

// settle moves the original file of a linked path from its temporary name into the tree in dir. It replaces
// the copy there, so that the files which the running service has open stay part of the tree. If the tree is
// on another file system, or a process is pinned to the original's mount, the original stays next to the path
// until the service switches to another tree.
func settle(s records.Service, path, dir string, links map[string]string) error {
	file := s.Root + path
	if !disk.Exists(records.Spare(file)) || disk.IsLink(records.Spare(file)) {
		return setAside(file)
	}
	if deploy.HasWorkingProcess(disk.RealPlace(records.Spare(file))) {
		return setAside(file)
	}
	for link, target := range links {
		if !tree.Within(link, path) {
			continue
		}
		own := records.Spare(file) + link[len(path):]
		if was, err := os.Readlink(own); err == nil && was != target && disk.SameLink(dir+link, target) {
			if err := swapForLink(own, target); err != nil {
				return err
			}
			if err := setAside(own); err != nil {
				return err
			}
		}
	}
	err := exchangeFiles(records.Spare(file), dir+path)
	switch {
	case cannotExchange(err):
		return setAside(file)
	case err != nil:
		return err
	case deploy.InUse(disk.RealPlace(records.Spare(file))): // a process that started in the meantime uses the copy
		return setAside(file)
	}
	return os.RemoveAll(records.Spare(file))
}

// unlink replaces the symlink at an adopted path with the files from the tree in dir. It leaves a link to
// them in the tree, for a process that knows their real path. Within one file system the files are moved, so
// open files stay valid. unlink is idempotent, and leaves a path alone if it is not such a symlink.
func unlink(s records.Service, path, dir string) error {
	file, inTree := s.Root+path, dir+path
	if err := setAside(file); err != nil {
		return err
	}
	if s.Linked(path) {
		if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) {
			return durable.Remove(file) // the running version has no such file
		}
		if err := moveOut(inTree, file); err != nil {
			return err
		}
	} else if target, _ := os.Readlink(inTree); !strings.HasSuffix(target, "/"+records.CurrentLink+path) {
		return nil
	}
	if err := setAside(inTree); err != nil {
		return err
	}
	if err := swapForLink(inTree, file); err != nil {
		return err
	}
	return setAside(inTree)
}

// moveOut exchanges a file in a tree with the link that points to it. If that is not possible, it copies the
// file to the link's path.
func moveOut(inTree, link string) error {
	if !disk.IsLink(inTree) {
		if err := tree.MakeWritable(inTree); err != nil {
			return err
		}
		if err := exchangeFiles(inTree, link); !cannotExchange(err) {
			return errors.Join(err, durable.SyncDir(filepath.Dir(link)))
		}
	}
	err := tree.Restore(inTree, records.Spare(link))
	if err == nil {
		err = errors.Join(tree.MakeWritable(records.Spare(link)), tree.Sync(filepath.Dir(link)))
	}
	if below, differs, _ := tree.Difference(inTree, records.Spare(link)); err == nil && differs && !disk.IsLink(inTree) {
		err = host.Refused("%s was written while it was copied: stop the service, and release it again", link+below)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(records.Spare(link)))
	}
	return errors.Join(swapSpare(link), setAside(link))
}

// This file deletes files that Theseus no longer needs, unless they are in use or were written to.

// setAside renames the temporary file next to a file (see spare), if there is one, to a name with a
// timestamp.
func setAside(file string) error {
	info, err := os.Lstat(records.Spare(file))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	case info.Mode()&fs.ModeSymlink != 0:
		return os.Remove(records.Spare(file))
	}
	return os.Rename(records.Spare(file), records.Spare(file)+"-"+strconv.FormatInt(time.Now().UnixNano(), 10))
}
