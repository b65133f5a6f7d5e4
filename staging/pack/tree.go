package pack

import (
	"archive/tar"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/staging/archivefile"
)

// maxSize bounds the trees of a package. It leaves room for the other files and for gzip's framing.
var maxSize = archivefile.DefaultLimits().Size - 4<<20

var errTooLarge = errors.New("the files exceed the package size limit of 2 GiB: leave out data and other files that need no upgrade")

// node is a file, directory or link of a source.
type node struct {
	mode fs.FileMode
	size int64
	link string // the target of a symbolic link

	// The content is either a local file, or at an offset in the temporary file of an unpacked archive.
	file   string
	spool  *os.File
	offset int64
}

// tree holds the files of one service by host path, without the leading slash.
type tree struct {
	service string
	nodes   map[string]node
	content int64         // bytes in regular files
	debs    []deb.Package // sorted by name

	// The measure method sets the fields below.
	platform string
	size     int64
	digest   [sha256.Size]byte
}

// add adds a node and the directories above it.
func (t *tree) add(name string, n node) error {
	old, taken := t.nodes[name]
	switch {
	case n.mode.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0:
		return fmt.Errorf("/%s would be a device, pipe or socket: a package holds only files, directories and symbolic links, so leave it out", name)
	case n.mode.IsRegular() && n.mode&(fs.ModeSetuid|fs.ModeSetgid) != 0:
		return fmt.Errorf("/%s would have the setuid or setgid bit, which a package cannot carry: clear the bit, or leave the file out", name)
	case taken && old.mode.IsDir() && n.mode.IsDir():
		return nil
	case taken:
		return fmt.Errorf("/%s comes from two sources: only directories can be merged, so keep one source for it", name)
	}
	if t.content += n.size; t.content > maxSize {
		return errTooLarge
	}
	t.nodes[name] = n
	if parent := path.Dir(name); parent != "." {
		return t.add(parent, node{mode: fs.ModeDir})
	}
	return nil
}

// measure reads the tree once, for its platform and for the size and digest of its tar.
func (t *tree) measure(ctx context.Context) error {
	var built builds
	var keys keyFinder
	sum, size := sha256.New(), new(byteCount)
	err := t.write(ctx, io.MultiWriter(sum, size), func(name string, chunk []byte, atStart bool) error {
		if atStart {
			keys = keyFinder{}
		}
		if keys.found(chunk) {
			return errHoldsKey("/" + name)
		}
		if atStart {
			built.add("/"+name, platformOf(chunk))
		}
		return nil
	})
	if err != nil {
		return err
	}
	t.size, t.digest = int64(*size), [sha256.Size]byte(sum.Sum(nil))
	t.platform, err = built.platform()
	return err
}

// pack writes the tree into a package. The tree must not have changed since measure.
func (t *tree) pack(ctx context.Context, to archivefile.Packer) error {
	w, err := to.Create(archivefile.TreeName(t.service), 0o644, t.size)
	if err != nil {
		return err
	}
	sum := sha256.New()
	if err := t.write(ctx, io.MultiWriter(w, sum), inspectNothing); err != nil {
		return err
	}
	if [sha256.Size]byte(sum.Sum(nil)) != t.digest {
		return fmt.Errorf("the files of %s changed during the build: build again when nothing writes to them", t.service)
	}
	return nil
}

// inspector is called with each chunk of a regular file.
type inspector func(name string, chunk []byte, atStart bool) error

func inspectNothing(string, []byte, bool) error { return nil }

// write writes the tar.
func (t *tree) write(ctx context.Context, w io.Writer, inspect inspector) error {
	out, buf := tar.NewWriter(w), make([]byte, 256<<10)
	for _, name := range slices.Sorted(maps.Keys(t.nodes)) {
		n := t.nodes[name]
		if err := out.WriteHeader(n.header(name)); err != nil {
			return fmt.Errorf("/%s: %w", name, err)
		}
		if !n.mode.IsRegular() {
			continue
		}
		if err := n.copy(ctx, out, buf, name, inspect); err != nil {
			return err
		}
	}
	return out.Close()
}

// header returns the tar header of a node. Of the permissions it keeps only whether a file is executable, so
// that the builder's umask has no effect.
func (n node) header(name string) *tar.Header {
	h := &tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: 0o755, Size: n.size, ModTime: time.Unix(0, 0)}
	switch {
	case n.mode.IsDir():
		h.Typeflag, h.Name = tar.TypeDir, name+"/"
	case n.mode&fs.ModeSymlink != 0:
		h.Typeflag, h.Linkname, h.Mode = tar.TypeSymlink, n.link, 0o777
	case n.mode&0o111 == 0:
		h.Mode = 0o644
	}
	return h
}

// copy writes the content of a regular file.
func (n node) copy(ctx context.Context, w io.Writer, buf []byte, name string, inspect inspector) (err error) {
	f := n.spool
	if f == nil {
		if f, err = os.Open(n.file); err != nil {
			return err
		}
		defer f.Close()
	}
	for done := int64(0); done < n.size; {
		if err := ctx.Err(); err != nil {
			return err
		}
		chunk := buf[:min(int64(len(buf)), n.size-done)]
		if _, err := f.ReadAt(chunk, n.offset+done); errors.Is(err, io.EOF) {
			return fmt.Errorf("%s changed during the build: build again when nothing writes to it", f.Name())
		} else if err != nil {
			return err
		}
		if err := inspect(name, chunk, done == 0); err != nil {
			return err
		}
		if _, err := w.Write(chunk); err != nil {
			return err
		}
		done += int64(len(chunk))
	}
	return nil
}

type byteCount int64

func (c *byteCount) Write(p []byte) (int, error) {
	*c += byteCount(len(p))
	return len(p), nil
}
