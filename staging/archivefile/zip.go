package archivefile

import (
	"archive/zip"
	"bufio"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/klauspost/compress/flate"
)

// unzip reads a zip's directory and checks its entries and layout.
func unzip(s *Source, l Limits) ([]Entry, error) {
	stated, err := s.stated()
	if err != nil {
		return nil, Unreadable(Zip, err)
	}
	if stated > uint64(l.Entries) {
		return nil, TooLarge("it contains %d files, more than the limit of %d: combine related files into one", stated, l.Entries)
	}
	z, err := zip.NewReader(s, s.Size)
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) { // names are checked below
		return nil, Unreadable(Zip, err)
	}
	z.RegisterDecompressor(zip.Deflate, inflateEntry)
	s.free = true
	entries, err := files(z.File, s.Size, l)
	if err != nil {
		return nil, err
	}
	return entries, s.layout(z.File)
}

// inflateEntry is faster than archive/zip's own decompressor. That one also reads 4 KiB at a time, and each read of a
// member's copy is a transaction.
func inflateEntry(r io.Reader) io.ReadCloser { return flate.NewReader(bufio.NewReaderSize(r, 256<<10)) }

// files returns the regular files, and refuses entries other than files and directories.
func files(all []*zip.File, size int64, l Limits) ([]Entry, error) {
	if len(all) > l.Entries {
		return nil, TooLarge("it contains %d files, more than the limit of %d: combine related files into one", len(all), l.Entries)
	}
	var names []string
	var entries []Entry
	for _, f := range all {
		if err := checkZipEntry(f); err != nil {
			return nil, entryError(f.Name, err)
		}
		names = append(names, f.Name)
		if !f.Mode().IsDir() {
			entries = append(entries, Entry{Name: f.Name, Open: f.Open, Zipped: f,
				Size: int64(f.UncompressedSize64), packed: int64(f.CompressedSize64)})
		}
	}
	if err := disjoint(names); err != nil {
		return nil, err
	}
	return entries, l.check(entries, size)
}

// checkZipEntry returns an error if a package may not contain f.
func checkZipEntry(f *zip.File) error {
	dir := strings.HasSuffix(f.Name, "/")
	switch kind := f.Mode().Type(); {
	case Misnamed(strings.TrimSuffix(f.Name, "/")) != "":
		return errors.New(Misnamed(strings.TrimSuffix(f.Name, "/")))
	case kind&fs.ModeSymlink != 0:
		return errors.New("it is a link")
	case kind != 0 && kind != fs.ModeDir, (kind == fs.ModeDir) != dir:
		return errors.New("it is neither a regular file nor a directory")
	case dir && f.UncompressedSize64 != 0:
		return errors.New("it is a directory with contents of its own")
	case f.Flags&1 != 0:
		return errors.New("it is encrypted")
	case f.Method != zip.Store && f.Method != zip.Deflate:
		return fmt.Errorf("it is compressed with method %d, neither stored nor deflated", f.Method)
	case f.UncompressedSize64 > 1<<62 || f.CompressedSize64 > 1<<62:
		return errors.New("its size is not valid")
	}
	return nil
}
