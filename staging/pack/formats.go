package pack

import (
	"bufio"
	"compress/bzip2"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file knows the formats of source archives. The name of a source says whether it is unpacked, and its
// content says how, because a browser may decompress a download and keep its name.

// formatNames lists the formats for an error.
const formatNames = "a deb, a zip, or a tar that is plain or compressed with gzip, bzip2, xz or zstd"

// archiveSource matches ARCHIVE[:PATH]. The groups are ARCHIVE, its suffix, and :PATH.
var archiveSource = lazyregexp.New(`(?is)^(.*?(\.(?:deb|zip|tar(?:\.(?:gz|bz2|xz|zst))?|tgz|tbz2?|txz|tzst)))(:.*)?$`)

// splitArchive splits ARCHIVE[:PATH]. PATH defaults to the host path, unless that has the archive's
// suffix: then the source is an ordinary file.
func splitArchive(origin, name string) (pattern, inside string, isArchive bool) {
	m := archiveSource.FindStringSubmatch(origin)
	switch {
	case m == nil:
		return "", "", false
	case m[3] != "":
		return m[1], m[3][1:], true
	case hasSuffix(name, m[2]):
		return "", "", false
	}
	return m[1], name, true
}

// otherPacking matches the suffix of an archive or a compressed file that the build cannot unpack.
var otherPacking = lazyregexp.New(`(?i)\.(rpm|7z|rar|gz|bz2|xz|zst|lz|lz4|lzma)$`)

// checkNotPacked refuses such a source, unless its host path has the same suffix. It would take the place of the
// program or the directory that it holds.
func checkNotPacked(origin, name string) error {
	suffix := otherPacking.FindString(origin)
	if hasSuffix(name, suffix) {
		return nil
	}
	return fmt.Errorf("%s is not %s: unpack it, and name the file or directory", origin, formatNames)
}

func hasSuffix(name, suffix string) bool {
	return strings.HasSuffix(strings.ToLower(name), strings.ToLower(suffix))
}

// compressions maps the first bytes of a compressed tar to the suffix that decompress takes.
var compressions = map[string]string{
	"\x1f\x8b":         ".gz",
	"BZh":              ".bz2",
	"\xfd7zXZ\x00":     ".xz",
	"\x28\xb5\x2f\xfd": ".zst",
	"\x50\x2a\x4d\x18": ".zst", // pzstd begins with a frame that decoders skip
}

const (
	zipMagic       = "PK"
	tarMagic       = "ustar"
	tarMagicOffset = 257
)

// unpack reads the entries of an archive in any format.
func (a *archive) unpack(ctx context.Context, f *os.File) error {
	in := bufio.NewReaderSize(cancelable{ctx, f}, 64<<10)
	first, err := in.Peek(tarMagicOffset + len(tarMagic))
	if err != nil && err != io.EOF {
		return unpackError(err)
	}
	head := string(first)
	switch {
	case strings.HasPrefix(head, arMagic):
		return a.readDeb(ctx, in)
	case head[min(len(head), tarMagicOffset):] == tarMagic:
		return a.readTar(endless{in})
	case strings.HasPrefix(head, zipMagic):
		return a.readZip(ctx, f)
	}
	for magic, suffix := range compressions {
		if strings.HasPrefix(head, magic) {
			return a.readCompressedTar(ctx, in, suffix)
		}
	}
	return fmt.Errorf("it begins with %.8q, so it is not %s: download it again", head, formatNames)
}

func (a *archive) readCompressedTar(ctx context.Context, r io.Reader, suffix string) error {
	decompressed, err := decompress(r, suffix)
	if err != nil {
		return unpackError(err)
	}
	defer decompressed.Close()
	data := cancelable{ctx, decompressed}
	if err := a.readTar(data); err != nil {
		return err
	}
	// Read on to the end, because the compression's checksum comes after the end of the tar.
	if _, err := io.Copy(io.Discard, data); err != nil {
		return unpackError(err)
	}
	return nil
}

func decompress(r io.Reader, suffix string) (io.ReadCloser, error) {
	switch suffix {
	case "":
		return io.NopCloser(r), nil
	case ".gz":
		return gzip.NewReader(r)
	case ".bz2":
		return io.NopCloser(bzip2.NewReader(r)), nil
	case ".xz":
		data, err := xz.NewReader(r)
		return io.NopCloser(data), err
	case ".zst":
		data, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return nil, err
		}
		return data.IOReadCloser(), nil
	}
	return nil, fmt.Errorf("its data is compressed as %q; only gzip, bzip2, xz and zstd are supported", suffix)
}

// endless reports the end of a plain tar's file as an error. Such a tar has no checksum, and package tar would
// accept a download that was cut between two entries. In a whole one, it stops at the closing blocks.
type endless struct{ r io.Reader }

func (e endless) Read(p []byte) (int, error) {
	n, err := e.r.Read(p)
	if err == io.EOF {
		return n, io.ErrUnexpectedEOF
	}
	return n, err
}
