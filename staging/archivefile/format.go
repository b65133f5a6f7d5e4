package archivefile

import (
	"bytes"
	"context"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// Format is a package's container format.
type Format string

const (
	Zip   Format = "zip"
	TarGz Format = "tar.gz"
)

// ParseFormat returns the format with the given name.
func ParseFormat(name string) (Format, error) {
	if f := Format(name); slices.Contains([]Format{Zip, TarGz}, f) {
		return f, nil
	}
	return "", model.Problemf(model.Malformed, "unknown format %q: a package is a %s or a %s", name, Zip, TarGz)
}

// FormatFor returns the format for a new package, by its file name. For an existing one, use
// Detect.
func FormatFor(path string) Format {
	if strings.HasSuffix(path, ".tar.gz") || strings.HasSuffix(path, ".tgz") {
		return TarGz
	}
	return Zip
}

const (
	ZipMark  = "PK\x03\x04"
	gzipMark = "\x1f\x8b"
)

// notPackageHint is the remedy for a file that is not a package.
const notPackageHint = "use the package of a release, such as theseus-VERSION.zip, or build one with `theseus package build`"

// Missing returns the error for an archive that lacks a required file. The likely cause is that the user
// picked the wrong file of a release.
func Missing(name string) error { return Refused("there is no %s: "+notPackageHint, name) }

// Detect determines an archive's format from its content.
func Detect(s *Source) (Format, error) {
	head := make([]byte, min(s.Size, 4))
	if _, err := s.ReadAt(head, 0); err != nil && !errors.Is(err, io.EOF) {
		return "", Unreadable("", err)
	}
	switch {
	case s.Size == 0:
		return "", malformed("it is empty: send the archive itself, with curl as --data-binary @FILE")
	case bytes.Equal(head, []byte(endMark)):
		return "", malformed("it is a zip archive without files: " + notPackageHint)
	case bytes.Equal(head, []byte(ZipMark)):
		return Zip, nil
	case bytes.HasPrefix(head, []byte(gzipMark)):
		return TarGz, nil
	}
	return "", malformed("it is neither a zip nor a tar.gz archive; it begins with %q: "+notPackageHint, head)
}

// List returns an archive's files. If they are all in one top folder, their names are relative to
// it.
func (f Format) List(ctx context.Context, s *Source, l Limits) (entries []Entry, err error) {
	if f == TarGz {
		entries, err = untar(ctx, s, l, "")
	} else {
		entries, err = unzip(s, l)
	}
	if err != nil {
		return nil, err
	}
	folder, err := topFolder(entries)
	switch {
	case err != nil || folder == "":
		return entries, err
	case f == TarGz: // read the archive again, because the names decide which files are kept in memory
		return untar(ctx, s, l, folder)
	}
	for i, e := range entries {
		entries[i].Name, entries[i].Folder = strings.TrimPrefix(e.Name, folder), folder
	}
	return entries, nil
}

// topFolder returns the folder that holds sha256sums, with its slash. It returns "" if sha256sums is in the
// root or missing. Every file must be in that folder.
func topFolder(entries []Entry) (folder string, err error) {
	for _, e := range entries {
		if e.Name == SumsName {
			return "", nil
		}
		if top, name, _ := strings.Cut(e.Name, "/"); name == SumsName && folder == "" {
			folder = top + "/"
		}
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name, folder) {
			return "", Refused("%s is outside of %s, the folder of the package, so no checksum covers it: leave it out", e.Name, folder)
		}
	}
	return folder, nil
}
