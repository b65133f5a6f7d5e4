package pack

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
)

// Limits for one source archive. A package may use only some of an archive's files.
const (
	maxUnpacked = 8 << 30
	maxEntries  = 1_000_000
	maxLinks    = 40 // followed for one path, as in Linux
)

// archive is an unpacked source archive. The content of its files is in one unlinked
// temporary file, so that no name from the archive reaches the file system.
type archive struct {
	nodes map[string]node // by clean relative path; "." is the root
	spool *os.File
	size  int64

	control deb.Package // of a .deb
	privacy privacy     // of the files that were collected
}

// impliedDir is a directory for which an archive has no entry.
var impliedDir = node{mode: fs.ModeDir | 0o755}

func readArchive(ctx context.Context, file string) (*archive, error) {
	if info, err := os.Stat(file); err == nil && !info.Mode().IsRegular() {
		return nil, errors.New("it is not a regular file: name " + formatNames)
	}
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	spool, err := os.CreateTemp("", "theseus-pack-")
	if err != nil {
		return nil, unpackError(err)
	}
	a := &archive{nodes: map[string]node{".": impliedDir}, spool: spool, privacy: newPrivacy()}
	if err := errors.Join(os.Remove(spool.Name()), a.unpack(ctx, f)); err != nil {
		spool.Close()
		return nil, err
	}
	return a, nil
}

// unpackError adds a remedy to an error from unpacking.
func unpackError(err error) error {
	if disk, ok := errors.AsType[*fs.PathError](err); ok && disk.Op != "read" {
		return fmt.Errorf("%w: set TMPDIR to a directory with enough space for the unpacked archive", err)
	}
	return fmt.Errorf("it cannot be unpacked (%w): download it again, or unpack it and name the directory", err)
}

func (a *archive) readTar(data io.Reader) error {
	in, buf := tar.NewReader(data), make([]byte, 256<<10)
	for {
		h, err := in.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil && !errors.Is(err, tar.ErrInsecurePath) {
			return unpackError(err)
		}
		if h.Typeflag == tar.TypeXGlobalHeader {
			continue
		}
		if err := a.add(h, in, buf); err != nil {
			return err
		}
	}
}

func (a *archive) add(h *tar.Header, content io.Reader, buf []byte) error {
	name, n := relative(h.Name), node{mode: h.FileInfo().Mode()}
	switch {
	case slices.Contains(strings.Split(h.Name, "/"), ".."):
		return fmt.Errorf("its entry %q leads out of the archive: use another archive", h.Name)
	case h.Size > maxUnpacked-a.size || len(a.nodes) > maxEntries:
		return errors.New("it unpacks to more than 8 GiB or a million files: unpack the files that you need, and name those")
	case h.Typeflag == tar.TypeLink:
		var found bool
		if n, found = a.nodes[relative(h.Linkname)]; !found {
			return unpackError(fmt.Errorf("%q is a hard link to the missing file %q", h.Name, h.Linkname))
		}
	case h.Typeflag == tar.TypeSymlink:
		n.link = h.Linkname
	case n.mode.IsRegular():
		written, err := io.CopyBuffer(struct{ io.Writer }{a.spool}, content, buf)
		if err != nil {
			return unpackError(err)
		}
		n.spool, n.offset, n.size = a.spool, a.size, written
		a.size += written
	}
	a.nodes[name] = n
	for dir := path.Dir(name); a.nodes[dir] == (node{}); dir = path.Dir(dir) {
		a.nodes[dir] = impliedDir
	}
	return nil
}

// relative returns the clean form of a path in an archive.
func relative(name string) string { return path.Join(".", path.Clean("/"+name)) }

// collect adds a file or directory of the archive to a tree. inside is its path in the archive, and name its
// path in the tree.
func (a *archive) collect(t *tree, name, inside string) error {
	if a.control.Name != "" {
		if err := t.addDeb(a.control); err != nil {
			return err
		}
	}
	wanted, err := a.match(relative(inside))
	if err != nil {
		return err
	}
	root, err := a.resolve(wanted)
	if err != nil {
		return err
	}
	a.privacy.note(name, name, a.nodes[root])
	if err := t.add(name, a.nodes[root]); err != nil || !a.nodes[root].mode.IsDir() {
		return err
	}
	prefix := strings.TrimPrefix(root+"/", "./")
	for _, entry := range slices.Sorted(maps.Keys(a.nodes)) {
		if below, found := strings.CutPrefix(entry, prefix); found {
			a.privacy.note(name, path.Join(name, below), a.nodes[entry])
			if err := t.add(path.Join(name, below), a.nodes[entry]); err != nil {
				return err
			}
		}
	}
	return nil
}

// match returns the one entry that a glob matches, or the pattern itself if there is none.
func (a *archive) match(pattern string) (string, error) {
	if _, exact := a.nodes[pattern]; exact {
		return pattern, nil
	}
	var matches []string
	for entry := range a.nodes {
		if ok, _ := path.Match(pattern, entry); ok && entry != "." {
			matches = append(matches, entry)
		}
	}
	slices.Sort(matches)
	switch len(matches) {
	case 0:
		return pattern, nil
	case 1:
		return matches[0], nil
	}
	return "", fmt.Errorf("%s matches both %q and %q in the archive: write the full path", pattern, matches[0], matches[1])
}

// resolve follows the symbolic links of a path within the archive.
func (a *archive) resolve(name string) (string, error) {
	at, rest, links := ".", strings.Split(name, "/"), 0
	for len(rest) > 0 {
		next := relative(at + "/" + rest[0])
		n, found := a.nodes[next]
		switch rest = rest[1:]; {
		case !found && links > 0:
			return "", fmt.Errorf("%[1]s is a link to %[2]q, which is not in the archive: name the archive that has the target, as in OTHER.deb:%[2]s", name, path.Join(next, path.Join(rest...)))
		case !found:
			return "", fmt.Errorf("the archive contains no %s%s: write the path inside the archive after a colon, "+
				"as in ARCHIVE:PATH; ARCHIVE:. is all of it. "+
				"To pack the archive itself, give it the ending of the host path", name, a.suggestSimilar(name))
		case n.mode&fs.ModeSymlink == 0:
			at = next
			continue
		case links == maxLinks:
			return "", fmt.Errorf("%s is a symlink loop: name a file or directory", name)
		case path.IsAbs(n.link):
			at = "."
		}
		rest, links = append(strings.Split(n.link, "/"), rest...), links+1
	}
	return at, nil
}

// suggestSimilar names an entry with the same last element as a missing path, for an error.
func (a *archive) suggestSimilar(name string) string {
	for _, entry := range slices.Sorted(maps.Keys(a.nodes)) {
		if path.Base(entry) == path.Base(name) {
			return fmt.Sprintf(" (did you mean %q?)", entry)
		}
	}
	return ""
}

// cancelable reads until its context ends.
type cancelable struct {
	ctx context.Context
	r   io.Reader
}

func (c cancelable) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(p)
}
