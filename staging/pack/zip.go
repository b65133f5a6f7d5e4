package pack

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
)

// These are values of a zip's headers: see APPNOTE.TXT, 4.4.2 and 4.4.4.
const (
	zipFromUnix  = 3
	zipFromMacOS = 19
	zipEncrypted = 1
)

// maxLinkTarget is the length of the longest target of a symbolic link in Linux.
const maxLinkTarget = 4095

func (a *archive) readZip(ctx context.Context, f *os.File) error {
	info, err := f.Stat()
	if err != nil {
		return err
	}
	in, err := zip.NewReader(f, info.Size())
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return unpackError(err)
	}
	buf := make([]byte, 256<<10)
	for _, entry := range in.File {
		if strings.HasPrefix(entry.Name, "__MACOSX/") { // the Finder keeps file attributes there
			continue
		}
		if err := a.addZipped(ctx, entry, buf); err != nil {
			return err
		}
	}
	return nil
}

func (a *archive) addZipped(ctx context.Context, entry *zip.File, buf []byte) error {
	if entry.Flags&zipEncrypted != 0 {
		return fmt.Errorf("its entry %q is encrypted: unpack the archive, and name the directory", entry.Name)
	}
	r, err := entry.Open()
	if err != nil {
		return unpackError(fmt.Errorf("%q: %w", entry.Name, err))
	}
	defer r.Close()
	content := bufio.NewReader(cancelable{ctx, r})
	h, err := zippedHeader(entry.FileHeader, content)
	if err != nil {
		return unpackError(fmt.Errorf("%q: %w", entry.Name, err))
	}
	return a.add(h, content, buf)
}

// zippedHeader describes an entry of a zip as one of a tar.
func zippedHeader(entry zip.FileHeader, content *bufio.Reader) (*tar.Header, error) {
	if !hasUnixMode(entry) {
		entry.Name = strings.ReplaceAll(entry.Name, `\`, "/") // as Windows PowerShell writes paths
		entry.SetMode(assumedMode(entry, content))
	}
	var target []byte
	if entry.Mode()&fs.ModeSymlink != 0 {
		var err error
		if target, err = io.ReadAll(io.LimitReader(content, maxLinkTarget+1)); err != nil {
			return nil, err
		}
		if len(target) > maxLinkTarget {
			return nil, errors.New("the target of this link is too long")
		}
	}
	h, err := tar.FileInfoHeader(entry.FileInfo(), string(target))
	if err != nil {
		return nil, err
	}
	h.Name = entry.Name
	h.Size = int64(min(entry.UncompressedSize64, maxUnpacked+1)) // a larger size could turn negative
	return h, nil
}

// hasUnixMode is false for the entries that Windows and Java write.
func hasUnixMode(entry zip.FileHeader) bool {
	system := entry.CreatorVersion >> 8
	fromUnix := system == zipFromUnix || system == zipFromMacOS
	return fromUnix && entry.ExternalAttrs>>16 != 0
}

// assumedMode returns the mode of an entry that has none. Programs and scripts are executable, or no service could
// start from such a zip.
func assumedMode(entry zip.FileHeader, content *bufio.Reader) fs.FileMode {
	if entry.Mode().IsDir() {
		return impliedDir.mode
	}
	head, _ := content.Peek(len(elfMagic)) // package zip repeats an error when the content is copied
	if string(head) == elfMagic || strings.HasPrefix(string(head), "#!") {
		return 0o755
	}
	return 0o644
}
