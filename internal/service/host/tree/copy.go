package tree

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/model"
)

// Capture copies what the host path leads to into the new file or directory to, read-only, and
// adds the links that leave the tree to l.Links. It does not sync.
func (l Layout) Capture(path, to string) error {
	from, err := filepath.EvalSymlinks(l.Root + path)
	if err != nil {
		return err
	}
	top, err := os.Stat(from)
	if err != nil {
		return err
	}
	if err := MakeDirs(filepath.Dir(to)); err != nil {
		return err
	}
	return copyAll(from, to, func(below string, e *copied) error {
		if why := unfit(from+below, e.info, top); why != "" {
			return model.Problemf(model.Refused, "%s cannot be adopted: %s", l.Root+path+below, why)
		}
		if !e.info.IsDir() {
			e.mode &^= 0o222
		}
		if e.link != "" && !l.staysInside(path+below, e.link) {
			e.link = absolute(filepath.Dir(from+below), e.link)
			l.Links[path+below] = e.link
		}
		return nil
	})
}

// unfit returns why a tree cannot hold a file, and the remedy; "" if it can.
func unfit(file string, info, top fs.FileInfo) string {
	const remedy = ": name only the service's programs and libraries in the manifest's field files"
	switch mode := info.Mode(); {
	case mode.IsDir() && info.Sys().(*syscall.Stat_t).Dev != top.Sys().(*syscall.Stat_t).Dev:
		return "it is a mount point" + remedy
	case mode.IsDir() || mode&fs.ModeSymlink != 0:
		return ""
	case !mode.IsRegular():
		return "it is a device, a pipe or a socket" + remedy
	case mode&(fs.ModeSetuid|fs.ModeSetgid) != 0:
		return "it has a setuid or setgid bit, which no tree may have: leave it out of the manifest's field files"
	}
	if size, _ := unix.Getxattr(file, "security.capability", nil); size > 0 {
		return "it has file capabilities, which no tree may have: grant them with AmbientCapabilities= in the unit, and remove them with setcap -r"
	}
	return ""
}

// Restore copies a file or directory of a tree to the new path to, writable by its owner. It does not sync.
func Restore(from, to string) error {
	from, err := filepath.EvalSymlinks(from)
	if err != nil {
		return err
	}
	return copyAll(from, to, func(_ string, e *copied) error {
		e.mode |= 0o200
		return nil
	})
}

// copied is a file that is about to be copied.
type copied struct {
	info fs.FileInfo
	mode fs.FileMode
	link string
}

// copyAll copies a file or directory with owners and times. adjust sees each file first, by its
// path below from.
func copyAll(from, to string, adjust func(below string, e *copied) error) error {
	return filepath.WalkDir(from, func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		var e copied
		if e.info, err = d.Info(); err != nil {
			return err
		}
		e.mode = e.info.Mode().Perm()
		if d.Type() == fs.ModeSymlink {
			if e.link, err = os.Readlink(file); err != nil {
				return err
			}
		}
		below := file[len(from):]
		if err := adjust(below, &e); err != nil {
			return err
		}
		return e.write(file, to+below)
	})
}

func (e copied) write(from, to string) (err error) {
	switch {
	case e.link != "":
		return os.Symlink(e.link, to)
	case e.info.IsDir():
		err, e.mode = os.Mkdir(to, 0o700), e.mode|0o700
	default:
		err = copyFile(from, to)
	}
	if owner := e.info.Sys().(*syscall.Stat_t); err == nil && os.Geteuid() == 0 {
		err = os.Lchown(to, int(owner.Uid), int(owner.Gid))
	}
	if err != nil {
		return err
	}
	return errors.Join(os.Chmod(to, e.mode), os.Chtimes(to, e.info.ModTime(), e.info.ModTime()))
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
