package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/service/host/hazard"
	"github.com/theseusd/theseus/internal/service/host/tree"
)

// linked reports whether a host path is a symlink that goes through the service's "current" link. The root
// may be spelled differently than it was at adoption.
func (s service) linked(path string) bool {
	target, err := os.Readlink(s.root + path)
	dir, ours := strings.CutSuffix(target, "/"+currentLink+path)
	if err != nil || !ours {
		return false
	}
	one, errOne := os.Stat(dir)
	other, errOther := os.Stat(s.dir())
	return errOne == nil && errOther == nil && os.SameFile(one, other)
}

// spare returns the name of a host path's spare: a temporary file next to it, where its replacement is
// prepared.
func spare(file string) string {
	return filepath.Join(filepath.Dir(file), "."+filepath.Base(file)+".theseus-swap")
}

// link replaces a host path with a symlink that goes through the "current" link, and reports whether it did.
// The installed file is moved to the path's temporary name; see spare.
func (s service) link(path string) (swapped bool, err error) {
	file := s.root + path
	if err := setAside(file); err != nil || s.linked(path) { // first move away any temporary file left by an interrupted adoption
		return false, err
	}
	if err := tree.MakeDirs(filepath.Dir(file)); err != nil {
		return false, err
	}
	err = swapForLink(file, s.file(currentLink)+path)
	return s.linked(path), err
}

// swapForLink atomically replaces a file with a link. The file is moved to its temporary name; see spare.
func swapForLink(file, target string) error {
	if err := os.Symlink(target, spare(file)); err != nil {
		return err
	}
	if err := swapSpare(file); err != nil {
		return errors.Join(err, setAside(file))
	}
	return nil
}

// swapSpare exchanges a file, which need not exist, with the one at its temporary name. It deletes neither.
func swapSpare(file string) error {
	err := exchangeFiles(spare(file), file)
	switch {
	case errors.Is(err, unix.ENOENT):
		err = os.Rename(spare(file), file)
	case errors.Is(err, unix.EINVAL) && !isDir(file) && !isDir(spare(file)): // the file system cannot exchange files, for example NFS
		second := spare(file) + "-0"
		if err = os.Link(file, second); err == nil {
			err = errors.Join(os.Rename(spare(file), file), os.Rename(second, spare(file)))
		}
	case err != nil:
		err = fmt.Errorf("exchange %s in one step: %w (NFS and the lower layer of an overlay do not allow it: name the files in the directory instead)", file, err)
	}
	if err != nil {
		return err
	}
	return durable.SyncDir(filepath.Dir(file))
}

func exchangeFiles(one, other string) error {
	return unix.Renameat2(unix.AT_FDCWD, one, unix.AT_FDCWD, other, unix.RENAME_EXCHANGE)
}

// cannotExchange reports whether err means that two files are on different mounts, or on a file system that
// cannot exchange files atomically.
func cannotExchange(err error) bool { return errors.Is(err, unix.EXDEV) || errors.Is(err, unix.EINVAL) }

func isDir(file string) bool {
	info, err := os.Lstat(file)
	return err == nil && info.IsDir()
}

func isLink(file string) bool {
	_, err := os.Readlink(file)
	return err == nil
}

// putBack undoes link.
func (s service) putBack(path string) error {
	file := s.root + path
	if !exists(spare(file)) {
		return durable.Remove(file)
	}
	if err := swapSpare(file); err != nil {
		return err
	}
	return setAside(file)
}

// checkUnchanged fails if the original file of a linked path, now at its temporary name, differs from its
// copy in the tree in dir.
func (s service) checkUnchanged(path, dir string) error {
	original := spare(s.root + path)
	if !exists(original) || isLink(original) {
		return nil
	}
	below, differs, err := tree.Difference(original, dir+path)
	if err == nil && differs {
		err = refused("%s was not adopted, because %s was written during the adoption: leave it out of the manifest's files field", s.name, s.root+path+below)
	}
	return err
}

// settle moves the original file of a linked path from its temporary name into the tree in dir. It replaces
// the copy there, so that the files which the running service has open stay part of the tree. If the tree is
// on another file system, the original stays next to the path until the service switches to another tree.
func (s service) settle(path, dir string, links map[string]string) error {
	file := s.root + path
	if !exists(spare(file)) || isLink(spare(file)) {
		return setAside(file)
	}
	for link, target := range links {
		if !tree.Within(link, path) {
			continue
		}
		own := spare(file) + link[len(path):]
		if was, err := os.Readlink(own); err == nil && was != target && sameLink(dir+link, target) {
			if err := errors.Join(swapForLink(own, target), setAside(own)); err != nil {
				return err
			}
		}
	}
	err := exchangeFiles(spare(file), dir+path)
	switch {
	case cannotExchange(err):
		return setAside(file)
	case err != nil:
		return err
	case hazard.Used(realPlace(spare(file))): // a process that started in the meantime uses the copy
		return setAside(file)
	}
	return os.RemoveAll(spare(file))
}

func sameLink(link, target string) bool {
	got, _ := os.Readlink(link)
	return got == target
}

// unlink replaces the symlink at an adopted path with the files from the tree in dir. It leaves a link to
// them in the tree, for a process that knows their real path. Within one file system the files are moved, so
// open files stay valid. unlink is idempotent, and leaves a path alone if it is not such a symlink.
func (s service) unlink(path, dir string) error {
	file, inTree := s.root+path, dir+path
	if err := setAside(file); err != nil {
		return err
	}
	if s.linked(path) {
		if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) {
			return durable.Remove(file) // the running version has no such file
		}
		if err := moveOut(inTree, file); err != nil {
			return err
		}
	} else if target, _ := os.Readlink(inTree); !strings.HasSuffix(target, "/"+currentLink+path) {
		return nil
	}
	return errors.Join(setAside(inTree), swapForLink(inTree, file), setAside(inTree))
}

// moveOut exchanges a file in a tree with the link that points to it. If that is not possible, it copies the
// file to the link's path.
func moveOut(inTree, link string) error {
	if !isLink(inTree) {
		if err := tree.MakeWritable(inTree); err != nil {
			return err
		}
		if err := exchangeFiles(inTree, link); !cannotExchange(err) {
			return errors.Join(err, durable.SyncDir(filepath.Dir(link)))
		}
	}
	err := tree.Restore(inTree, spare(link))
	if err == nil {
		err = errors.Join(tree.MakeWritable(spare(link)), tree.Sync(filepath.Dir(link)))
	}
	if below, differs, _ := tree.Difference(inTree, spare(link)); err == nil && differs && !isLink(inTree) {
		err = refused("%s was written while it was copied: stop the service, and release it again", link+below)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(spare(link)))
	}
	return errors.Join(swapSpare(link), setAside(link))
}
