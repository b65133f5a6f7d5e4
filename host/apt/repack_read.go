package apt

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"path"
)

func absolute(name string) string { return path.Join("/", name) }

// walk calls visit for each path of a deb.
func walk(ctx context.Context, file string, visit func(path string, h *tar.Header, content io.Reader) error) error {
	cmd := exec.CommandContext(ctx, "dpkg-deb", "--fsys-tarfile", file)
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return err
	}
	for r := tar.NewReader(out); err == nil; {
		var h *tar.Header
		if h, err = r.Next(); err == nil {
			err = visit(absolute(h.Name), h, r)
		}
	}
	if err == io.EOF {
		_, err = io.Copy(io.Discard, out)
	}
	out.Close()
	if err := errors.Join(err, cmd.Wait()); err != nil {
		return fmt.Errorf("read %s: %w", file, err)
	}
	return nil
}

// CameFrom reports whether a deb is intact, and has the files of the installed package. A local build may have the
// version of the archive's.
func (e Paragraph) CameFrom(ctx context.Context, file string) bool {
	unseen, err := e.sums()
	if err != nil {
		return false
	}
	err = walk(ctx, file, func(path string, h *tar.Header, content io.Reader) error {
		if h.Typeflag != tar.TypeReg || unseen[path] == sumOf(content) {
			delete(unseen, path)
		}
		return nil
	})
	return err == nil && len(unseen) == 0
}

// successor is what the deb of an update tells about the paths that the host has changed.
type successor struct {
	dirs     map[string]bool
	defaults map[string][]byte // of the installed package's configuration files
}

func readSuccessor(ctx context.Context, file string, conffiles map[string]Conffile) (successor, error) {
	s := successor{map[string]bool{}, map[string][]byte{}}
	return s, walk(ctx, file, func(path string, h *tar.Header, content io.Reader) (err error) {
		if _, is := conffiles[path]; is && h.Typeflag == tar.TypeReg {
			s.defaults[path], err = io.ReadAll(content)
		}
		s.dirs[path] = h.Typeflag == tar.TypeDir
		return err
	})
}
