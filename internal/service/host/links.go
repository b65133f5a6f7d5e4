package host

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/durable"
	"github.com/theseusd/theseus/internal/service/host/tree"
)

// linked reports whether a host path is a link through current. The root may be spelled in
// another way than at adoption.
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

// replacedLinks returns a finding for each adopted path that is no longer a link through current.
func (s service) replacedLinks(a adoption) (found []string) {
	for _, path := range a.Paths {
		if !s.linked(path) {
			found = append(found, fmt.Sprintf("%s is no longer a link to %s: to take the installed files as the running version, %s", s.root+path, s.file(currentLink)+path, s.adoptAgain()))
		}
	}
	return found
}

// spare is the name beside a host path under which its replacement is prepared.
func spare(file string) string {
	return filepath.Join(filepath.Dir(file), "."+filepath.Base(file)+".theseus-swap")
}

// link makes a host path a link through current. It can be repeated.
func (s service) link(path string) error {
	file := s.root + path
	if err := os.RemoveAll(spare(file)); err != nil || s.linked(path) {
		return err
	}
	if err := tree.MakeDirs(filepath.Dir(file)); err != nil {
		return err
	}
	if err := os.Symlink(s.file(currentLink)+path, spare(file)); err != nil {
		return err
	}
	return replace(file)
}

// unlink puts a plain copy in the place of a link through current. It can be repeated, and leaves
// a path alone that is no such link.
func (s service) unlink(path string) error {
	file := s.root + path
	if err := os.RemoveAll(spare(file)); err != nil || !s.linked(path) {
		return err
	}
	if _, err := os.Stat(file); errors.Is(err, os.ErrNotExist) {
		return durable.Remove(file) // the running version has no such file
	}
	err := tree.Restore(file, spare(file))
	if err == nil {
		err = tree.Sync(filepath.Dir(file))
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(spare(file)))
	}
	return replace(file)
}

// replace puts the spare in the place of file in one step, and deletes what was there.
func replace(file string) error {
	err := os.Rename(spare(file), file)
	if errors.Is(err, unix.EISDIR) || errors.Is(err, unix.ENOTDIR) || errors.Is(err, unix.EEXIST) { // one of them is a directory
		if err = unix.Renameat2(unix.AT_FDCWD, spare(file), unix.AT_FDCWD, file, unix.RENAME_EXCHANGE); err != nil {
			err = fmt.Errorf("exchange %s in one step: %w (a mount point, NFS and the lower layer of an overlay do not allow it: name the files in the directory instead)", file, err)
		}
	}
	if err == nil {
		if err := durable.SyncDir(filepath.Dir(file)); err != nil {
			return err
		}
	}
	return errors.Join(err, os.RemoveAll(spare(file)))
}
