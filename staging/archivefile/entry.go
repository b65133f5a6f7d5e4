package archivefile

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/theseusd/theseus/internal/text/natural"
)

// Entry is one regular file of the archive.
type Entry struct {
	Name   string // without Folder
	Folder string // the top folder of the archive, with its slash; "" if it has none
	Size   int64  // for a zip, the size stated in the central directory
	Open   func() (io.ReadCloser, error)

	// These fields are set only for a zip, and come from its directory.
	packed int64
	Zipped *zip.File

	// The remaining fields are set only for a tar.gz. Listing a tar.gz reads all of its bytes, so each file's
	// digest is kept, and so is the text of the few files that are read into memory.
	Mode fs.FileMode // permissions
	At   int64       // offset in the uncompressed tar
	Seen *Digest
	Text []byte

	Says Statement // for a binary
}

// entryError returns the error for a file that a package may not contain.
func entryError(name string, cause error) error {
	name = natural.Cut(name, NameLimit)
	return Refused("%q: %v; a package may contain only plain files and directories with clean relative names: build it with `theseus package build`", name, cause)
}

// disjoint checks that the named files can be unpacked together.
func disjoint(names []string) error {
	if first, second := collision(names); second != "" {
		return Refused("%q and %q conflict on some file systems: leave one of them out", first, second)
	}
	return nil
}

// Unreadable returns the error for a file list that could not be read.
func Unreadable(f Format, err error) error {
	var medium *Fault
	switch {
	case errors.As(err, &medium):
		return fmt.Errorf("read the package: %w", medium.Err)
	case errors.Is(err, errLongDirectory):
		return TooLarge("%v: build it with `theseus package build`", err)
	}
	return malformed("the %s archive is truncated or damaged (%v): send it again, and compare its checksum with the published one", f, err)
}
