package tree

import (
	"archive/tar"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/model"
)

// Unpack writes the tar in r to the new directory dir, and reads r to its end. It does not sync.
func Unpack(ctx context.Context, r io.Reader, dir string, l Layout) error {
	if err := MakeDirs(dir); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	defer root.Close()
	u := unpacker{Layout: l, root: root, dirs: map[string]bool{".": true}, buffer: make([]byte, 128<<10)}
	defer u.leave()
	for entries := tar.NewReader(r); ; {
		h, err := entries.Next()
		if err == io.EOF {
			break
		}
		if errors.Is(err, tar.ErrHeader) || errors.Is(err, io.ErrUnexpectedEOF) {
			return refuse("its tree cannot be read (%v)", err)
		}
		if err = errors.Join(err, ctx.Err()); err != nil {
			return err
		}
		if err := u.add(h, entries); errors.Is(err, fs.ErrExist) {
			return refuse("its tree has %q twice, or has that path below a file or link", h.Name)
		} else if err != nil {
			return err
		}
	}
	if _, err := io.Copy(io.Discard, r); err != nil { // the package's reader checks the digest at the end
		return err
	}
	for _, path := range l.Paths {
		if _, err := root.Lstat(path[1:]); err != nil {
			return refuse("its tree lacks %s", path)
		}
	}
	return l.LinkNeighbours(dir)
}

func refuse(format string, args ...any) error {
	return model.Problemf(model.Refused, format+": correct the files, and build the package again with `theseus package build`", args...)
}

type unpacker struct {
	Layout
	root   *os.Root
	dirs   map[string]bool // created so far; nothing is written through a link
	buffer []byte

	// The directory of the last file stays open, because root would open every directory of a path again for each call.
	lastName string
	last     *os.Root
}

// enter returns a directory that makeDir has created.
func (u *unpacker) enter(name string) (dir *os.Root, err error) {
	if u.last != nil && u.lastName == name {
		return u.last, nil
	}
	u.leave()
	u.lastName = name
	u.last, err = u.root.OpenRoot(name)
	return u.last, err
}

func (u *unpacker) leave() {
	if u.last != nil {
		u.last.Close()
	}
}

func (u *unpacker) add(h *tar.Header, content io.Reader) error {
	name := filepath.Clean(h.Name)
	switch {
	case name == "." && h.Typeflag == tar.TypeDir:
		return nil
	case !filepath.IsLocal(name) || strings.Contains("/"+h.Name+"/", "/../"):
		return refuse("%q leaves its tree", h.Name)
	case h.Mode&(syscall.S_ISUID|syscall.S_ISGID) != 0:
		return refuse("/%s has a setuid or setgid bit", name)
	case !u.holds("/"+name) && !(h.Typeflag == tar.TypeDir && u.leadsTo("/"+name)):
		return refuse("its tree has /%s, which the manifest's files field does not name", name)
	}
	if err := u.makeDir(filepath.Dir(name)); err != nil {
		return err
	}
	switch h.Typeflag {
	case tar.TypeDir:
		return u.makeDir(name)
	case tar.TypeReg:
		return u.writeFile(name, h, content)
	case tar.TypeSymlink:
		return u.link(name, h.Linkname)
	}
	return refuse("/%s is a device, a pipe or a hard link", name)
}

func (u *unpacker) makeDir(name string) error {
	if u.dirs[name] {
		return nil
	}
	if err := u.makeDir(filepath.Dir(name)); err != nil {
		return err
	}
	if err := u.root.Mkdir(name, 0o755); err != nil {
		return err
	}
	u.dirs[name] = true
	return u.root.Chmod(name, 0o755)
}

func (u *unpacker) writeFile(name string, h *tar.Header, content io.Reader) error {
	dir, err := u.enter(filepath.Dir(name))
	if err != nil {
		return err
	}
	f, err := dir.OpenFile(filepath.Base(name), os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.CopyBuffer(struct{ io.Writer }{f}, struct{ io.Reader }{content}, u.buffer)
	if err := errors.Join(err, f.Chmod(fs.FileMode(h.Mode)&0o555|0o400), f.Close()); err != nil {
		return err
	}
	// Use a past time, so that a write in the same clock tick is detected.
	past := time.Now().Add(-2 * time.Second)
	return dir.Chtimes(filepath.Base(name), past, past)
}

func (u *unpacker) link(name, target string) error {
	path := "/" + name
	if u.staysInside(path, target) {
		return u.root.Symlink(target, name)
	}
	if known, has := u.Links[path]; has && known == absolute(filepath.Dir(u.Root+path), target) {
		return u.root.Symlink(known, name)
	}
	return refuse("the link %s leads to %s, outside the tree, and the adopted files had no such link", path, target)
}
