package fakehost

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"
)

// Files creates or replaces files, with their parents. The forms are "/empty", "/file=content",
// "/executable*=content", "/directory/" and "/link -> target". "-/path" removes a path, and "" does nothing.
func (h *Host) Files(entries ...string) {
	h.Helper()
	for _, entry := range entries {
		path, content, _ := strings.Cut(entry, "=")
		path, target, link := strings.Cut(path, " -> ")
		path, executable := strings.CutSuffix(path, "*")
		path, remove := strings.CutPrefix(path, "-")
		if strings.HasSuffix(path, "/") {
			h.Check(os.MkdirAll(path, 0o755))
			continue
		}
		if h.Check(os.RemoveAll(path)); remove || path == "" {
			continue
		}
		h.Check(os.MkdirAll(filepath.Dir(path), 0o755))
		switch {
		case link:
			h.Check(os.Symlink(target, path))
		case executable:
			h.Check(os.WriteFile(path, []byte(content), 0o755))
		default:
			h.Check(os.WriteFile(path, []byte(content), 0o644))
		}
	}
}

// Read returns the content of a file, or "" if it is missing.
func (h *Host) Read(path string) string {
	content, err := os.ReadFile(path)
	if !errors.Is(err, os.ErrNotExist) {
		h.Check(err)
	}
	return string(content)
}

// Lock holds a lock on a file, as a package manager does, until the case ends.
func (h *Host) Lock(path string) {
	h.Files(path)
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	h.Check(err)
	h.Cleanup(func() { f.Close() })
	h.Check(unix.FcntlFlock(f.Fd(), unix.F_OFD_SETLK, &unix.Flock_t{Type: unix.F_WRLCK}))
}

func (h *Host) appendLine(path, line string) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err == nil {
		_, err = fmt.Fprintln(f, line)
		f.Close()
	}
	if err != nil {
		h.Error(err)
	}
}
