package archivefile

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"io/fs"
)

// Entry is one regular file of the archive.
type Entry struct {
	Name   string // without Folder
	Folder string // the top folder of the archive, with its slash; "" if it has none
	Size   int64  // in a zip, as the directory states it
	Open   func() (io.ReadCloser, error)

	// In a zip only: what the directory states.
	packed int64
	Zipped *zip.File

	// In a tar.gz only, which has to be read to be listed: what was seen of the
	// bytes. The text is kept of the few files that are read into memory.
	Mode fs.FileMode // its permissions
	At   int64       // where it begins when all is unpacked
	Seen *Digest
	Text []byte

	Says Statement // of a program
}

// unfit is the refusal of a file that may not be in a package.
func unfit(name, why string) error {
	if len(name) > NameLimit {
		name = name[:NameLimit] + "..."
	}
	return Refused("%q: %s; a package holds only plain files and directories with clean relative names: build it with `theseus package build`", name, why)
}

// disjoint holds that files of these names can be unpacked side by side.
func disjoint(names []string) error {
	if first, second := collision(names); second != "" {
		return Refused("%q and %q cannot exist side by side on every system: leave one of them out", first, second)
	}
	return nil
}

// Unreadable is the error for a list of files that could not be read.
func Unreadable(f Format, err error) error {
	var medium *Fault
	switch {
	case errors.As(err, &medium):
		return fmt.Errorf("read the package: %w", medium.Err)
	case errors.Is(err, errLongDirectory):
		return TooLarge("%v: build it with `theseus package build`", err)
	}
	return malformed("the %s archive is truncated or damaged (%v): send it again, and compare its checksum with the one that was published with it", f, err)
}
