package records

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/text/shellword"
)

// Linked reports whether a host path is a symlink that goes through the service's "current" link. The root
// may be spelled differently than it was at adoption.
func (s Service) Linked(path string) bool {
	target, err := os.Readlink(s.Root + path)
	dir, ours := strings.CutSuffix(target, "/"+CurrentLink+path)
	if err != nil || !ours {
		return false
	}
	one, errOne := os.Stat(dir)
	other, errOther := os.Stat(s.Dir())
	return errOne == nil && errOther == nil && os.SameFile(one, other)
}

// Spare returns the name of a host path's spare: a temporary file next to it, where its replacement is
// prepared.
func Spare(file string) string {
	return filepath.Join(filepath.Dir(file), "."+filepath.Base(file)+".theseus-swap")
}

// hidden reports whether this user lacks the permission to stat a host path. No path is hidden from the root
// helper.
func (s Service) hidden(path string) bool {
	_, err := os.Lstat(s.Root + path)
	return errors.Is(err, fs.ErrPermission)
}

// ReplacedLinks returns a finding for each path that is not known to be a link into the tree that the link
// "current" points to.
func (s Service) ReplacedLinks(paths []string) (found []string) {
	for _, path := range paths {
		switch file := s.Root + path; {
		case s.hidden(path):
			found = append(found, fmt.Sprintf("the link %s cannot be checked: give the user that runs theseusd access to the link's parent directories", file))
		case !s.Linked(path):
			found = append(found, fmt.Sprintf("%s is no longer a link to %s: %s. To change to the installed files instead, which may be a different version, restart the service and %s",
				file, s.File(CurrentLink)+path, s.Relink(path), s.AdoptAgain()))
		}
	}
	return found
}

// ReplacedFile is where relink's command moves a file that had replaced a link. The name is hidden,
// because ldconfig would take libfoo.so.1.replaced for the newest libfoo.so.1.
func ReplacedFile(file string) string {
	return filepath.Join(filepath.Dir(file), "."+filepath.Base(file)+".replaced")
}

// Relink returns the remedy for a replaced link: a command that moves the replacing file aside and restores
// the link, so that nothing is deleted.
func (s Service) Relink(path string) string {
	file := shellword.Quote(s.Root + path)
	command := "ln -s " + shellword.Quote(s.File(CurrentLink)+path) + " " + file
	if disk.Exists(s.Root + path) {
		command = fmt.Sprintf("mv -T --backup=numbered %s %s && %s",
			file, shellword.Quote(ReplacedFile(s.Root+path)), command)
	}
	return "put the link back with `" + command + "`"
}
