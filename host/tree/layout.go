package tree

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// Layout describes the paths and links that a tree may hold.
type Layout struct {
	Root  string   // the prefix of every host path; "" for none
	Paths []string // the adopted host paths
	// Links maps the host paths of the installed symlinks that point outside the adopted paths to their
	// absolute targets.
	Links map[string]string
}

// Within reports whether path is dir or lies below it.
func Within(path, dir string) bool {
	return path == dir || strings.HasPrefix(path, strings.TrimSuffix(dir, "/")+"/")
}

func (l Layout) holds(path string) bool {
	return slices.ContainsFunc(l.Paths, func(adopted string) bool { return Within(path, adopted) })
}

// leadsTo reports whether dir is a parent directory of an adopted path.
func (l Layout) leadsTo(dir string) bool {
	return slices.ContainsFunc(l.Paths, func(adopted string) bool { return Within(adopted, dir) })
}

// staysInside reports whether a link at a host path leads to an adopted path in its own tree.
// A ".." after a name does not count as inside: that name may be a link itself.
func (l Layout) staysInside(path, target string) bool {
	descends := false
	for name := range strings.SplitSeq(target, "/") {
		if name == ".." && descends {
			return false
		}
		descends = descends || name != ".." && name != "."
	}
	reached := filepath.Join(filepath.Dir(path[1:]), target)
	return !filepath.IsAbs(target) && filepath.IsLocal(reached) && l.holds("/"+reached)
}

// absolute returns the absolute target of a link in dir. Trees store links that point outside the adopted
// paths in this form, because a relative link would dangle there.
func absolute(dir, target string) string {
	if filepath.IsAbs(target) {
		return target
	}
	return filepath.Join(dir, target)
}

// Sync flushes the whole file system of dir to disk.
func Sync(dir string) error {
	f, err := os.Open(dir)
	if err != nil {
		return err
	}
	defer f.Close()
	return os.NewSyscallError("syncfs", unix.Syncfs(int(f.Fd())))
}

// MakeDirs creates dir and its missing parents with the mode 0755, whatever the umask is.
func MakeDirs(dir string) error {
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	if err := MakeDirs(filepath.Dir(dir)); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o755); err != nil && !os.IsExist(err) {
		return err
	}
	return os.Chmod(dir, 0o755)
}
