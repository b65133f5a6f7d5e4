package archivefile

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// TarBlock is the block size of a tar file. Two zero blocks end the file.
const TarBlock = 512

// tarball reads a tar.gz in one pass. Listing it requires reading every byte, so it computes the
// digests on the way.
type tarball struct {
	source  *Source
	limits  Limits
	in      *stream
	tar     *tar.Reader
	buf     []byte
	names   []string
	entries []Entry
	headers int    // read so far
	dot     string // "./" if the names start with it, as with `tar -c .`
	folder  string // the top folder, after dot
}

// untar lists a tar.gz's files, and applies every rule that does not depend on their purpose. Names
// are relative to folder.
func untar(ctx context.Context, s *Source, l Limits, folder string) ([]Entry, error) {
	s.free = true
	in, err := Inflate(ctx, s, l)
	if err != nil {
		return nil, Unreadable(TarGz, err)
	}
	if in.gz.Comment != "" || len(in.gz.Extra) > 0 {
		return nil, malformed("the gzip file has a comment or an extra field, which no checksum covers: build it with `theseus package build`")
	}
	t := &tarball{folder: folder, source: s, limits: l, in: in, tar: tar.NewReader(in), buf: make([]byte, 256<<10)}
	if err := t.files(); err != nil {
		return nil, t.readError(err)
	}
	if len(t.names) == 0 {
		return nil, malformed("it is a tar.gz archive without files: " + notPackageHint)
	}
	return t.entries, disjoint(t.names)
}

// files reads all files and what may follow them.
func (t *tarball) files() error {
	for {
		end := (t.in.out + TarBlock - 1) / TarBlock * TarBlock // the end of the data read so far, rounded up to a block
		h, err := t.tar.Next()
		switch {
		case errors.Is(err, io.EOF):
			return t.end(end)
		case errors.Is(err, tar.ErrHeader) && len(t.names) == 0:
			return malformed("it is neither a zip nor a tar.gz archive; its content is not a tar file (%v): "+notPackageHint, err)
		case err != nil && !errors.Is(err, tar.ErrInsecurePath): // names are checked below
			return err
		}
		if err := t.file(h); err != nil {
			return err
		}
	}
}

// file checks and reads one file or directory.
func (t *tarball) file(h *tar.Header) error {
	if t.headers++; t.headers == 1 && strings.HasPrefix(h.Name, "./") {
		t.dot = "./"
	}
	if t.headers == 1 && h.Name == "./" && h.Typeflag == tar.TypeDir && h.Size == 0 {
		return nil
	}
	h.Name = strings.TrimPrefix(h.Name, t.dot)
	if err := checkTarEntry(h); err != nil {
		return entryError(h.Name, err)
	}
	if h.Name == t.folder {
		return nil
	}
	h.Name = strings.TrimPrefix(h.Name, t.folder)
	h.Name = strings.Clone(h.Name) // do not keep a header of up to a MiB in memory
	if limitOf(h.Name) > 0 && slices.Contains(t.names, h.Name) {
		return disjoint([]string{h.Name, h.Name}) // report the duplicate now, or every copy of the file would be kept in memory
	}
	t.names = append(t.names, h.Name)
	if len(t.names) > t.limits.Entries {
		return TooLarge("it contains at least %d files, more than the limit of %d: combine related files into one", len(t.names), t.limits.Entries)
	}
	t.in.begin(h.Name)
	if h.Typeflag == tar.TypeDir {
		return nil
	}
	e, err := t.entry(h)
	t.entries = append(t.entries, e)
	return err
}

func (t *tarball) entry(h *tar.Header) (Entry, error) {
	at, size := t.in.out, h.Size
	text := bytes.NewBuffer([]byte{}) // not nil: an empty file differs from a missing one
	kept := io.Discard
	if h.Size <= limitOf(h.Name) {
		kept = text
	}
	hash, found := sha256.New(), FinderFor(h.Name)
	if _, err := io.CopyBuffer(io.MultiWriter(hash, kept, found), t.tar, t.buf); err != nil {
		return Entry{}, fmt.Errorf("%s: %w", h.Name, err)
	}
	sum := Digest(hash.Sum(nil))
	// Open must not capture the header, which can be 1 MiB.
	return Entry{Name: h.Name, Folder: t.dot + t.folder, Mode: fs.FileMode(h.Mode).Perm(), Size: size, At: at, Seen: &sum, Text: text.Bytes(), Says: found.Statement(),
		Open: func() (io.ReadCloser, error) { return t.slice(at, size) }}, nil
}

// end checks that the files are followed by the end marker, and then only by zeros. Tools disagree on whether
// to unpack anything after the marker.
func (t *tarball) end(last int64) error {
	t.in.begin("the data after the last file")
	_, err := io.CopyBuffer(zeros{}, t.in, t.buf)
	switch {
	case errors.Is(err, errNonZero) || errors.Is(err, gzip.ErrHeader):
		return malformed("it has data after the end of the tar.gz archive, which no checksum covers: build it with `theseus package build`")
	case err != nil:
		return err
	case t.in.out < last+2*TarBlock:
		return io.ErrUnexpectedEOF
	}
	return nil
}

// readError returns the error for an archive that could not be read to its end.
func (t *tarball) readError(err error) error {
	var p *model.Problem
	switch {
	case errors.As(err, &p):
		return p
	case errors.Is(err, context.Canceled), errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("read the package: %w", err)
	}
	return Unreadable(TarGz, err)
}

// errNonZero is returned for bytes other than zero.
var errNonZero = errors.New("unexpected non-zero data")

// zeros is a writer that accepts only zero bytes.
type zeros struct{}

func (zeros) Write(p []byte) (int, error) {
	if rest := bytes.TrimLeft(p, "\x00"); len(rest) > 0 {
		return len(p) - len(rest), errNonZero
	}
	return len(p), nil
}

// Slice reads one file from a stream that is positioned at or before the file's start. The first read skips
// to the start.
type Slice struct {
	In       *stream
	At, Left int64 // start offset and remaining bytes
}

// slice opens a file on a new stream.
func (t *tarball) slice(at, size int64) (io.ReadCloser, error) {
	in, err := Inflate(context.Background(), t.source, t.limits)
	if err != nil {
		return nil, err
	}
	return &Slice{In: in, At: at, Left: size}, nil
}

func (s *Slice) Read(p []byte) (int, error) {
	if _, err := io.CopyN(io.Discard, s.In, max(s.At-s.In.out, 0)); err != nil {
		return 0, unexpectedEOF(err)
	}
	if s.Left == 0 {
		return 0, io.EOF
	}
	n, err := s.In.Read(p[:min(int64(len(p)), s.Left)])
	s.Left -= int64(n)
	if s.Left > 0 {
		err = unexpectedEOF(err)
	} else if errors.Is(err, io.EOF) {
		err = nil // the next read returns it
	}
	return n, err
}

func (s *Slice) Close() error { return nil }

// unexpectedEOF turns io.EOF into io.ErrUnexpectedEOF.
func unexpectedEOF(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}

// checkTarEntry returns an error if a package may not contain h.
func checkTarEntry(h *tar.Header) error {
	dir := strings.HasSuffix(h.Name, "/")
	switch {
	case Misnamed(strings.TrimSuffix(h.Name, "/")) != "":
		return errors.New(Misnamed(strings.TrimSuffix(h.Name, "/")))
	case h.Typeflag == tar.TypeSymlink || h.Typeflag == tar.TypeLink:
		return errors.New("it is a link")
	case sparse(h):
		return errors.New("it is a sparse file, stored without its holes")
	case h.Typeflag != tar.TypeReg && h.Typeflag != tar.TypeDir, (h.Typeflag == tar.TypeDir) != dir:
		return errors.New("it is neither a regular file nor a directory")
	case dir && h.Size != 0:
		return errors.New("it is a directory with contents of its own")
	}
	return nil
}

// sparse reports whether h uses a GNU sparse format, including those that archive/tar does not know.
func sparse(h *tar.Header) bool {
	for key := range h.PAXRecords {
		if strings.HasPrefix(key, "GNU.sparse.") {
			return true
		}
	}
	return h.Typeflag == tar.TypeGNUSparse
}
