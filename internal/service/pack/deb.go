package pack

import (
	"bufio"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/ulikunitz/xz"

	"github.com/theseusd/theseus/internal/os/deb"
)

// A .deb is an ar archive: see deb(5).
const (
	arMagic      = "!<arch>\n"
	arHeaderSize = 60
)

// openTar returns the tar of a .tar.gz, or the data tar of a .deb. It tells them apart by content.
func (a *archive) openTar(r io.Reader) (io.ReadCloser, error) {
	in := bufio.NewReaderSize(r, 64<<10)
	magic, _ := in.Peek(len(arMagic))
	switch {
	case string(magic) == arMagic:
		return a.openDebData(in)
	case strings.HasPrefix(string(magic), "\x1f\x8b"):
		return gzip.NewReader(in)
	}
	return nil, fmt.Errorf("neither a .deb nor a .tar.gz begins with %q, as this file does", magic)
}

// openDebData reads the control file, and opens the data.
func (a *archive) openDebData(in *bufio.Reader) (io.ReadCloser, error) {
	control, data, compression, err := findDebData(in)
	if err != nil {
		return nil, err
	}
	a.control = control
	return decompress(bufio.NewReader(data), compression)
}

// findDebData reads a deb up to its compressed data, which follows the control file.
func findDebData(in *bufio.Reader) (control deb.Package, data *io.LimitedReader, compression string, err error) {
	for skip := int64(len(arMagic)); ; {
		var header [arHeaderSize]byte
		_, err := io.CopyN(io.Discard, in, skip)
		if err == nil {
			_, err = io.ReadFull(in, header[:])
		}
		if err != nil {
			return control, nil, "", fmt.Errorf("no data.tar: %w", err)
		}
		name := strings.TrimRight(string(header[:16]), " /")
		size, err := strconv.ParseInt(strings.TrimSpace(string(header[48:58])), 10, 64)
		if err != nil || size < 0 {
			return control, nil, "", errors.New("invalid ar header")
		}
		member := &io.LimitedReader{R: in, N: size}
		if compression, found := strings.CutPrefix(name, "data.tar"); found {
			if control.Name == "" {
				return control, nil, "", errors.New("the deb has no control.tar before its data.tar")
			}
			return control, member, compression, nil
		}
		if compression, found := strings.CutPrefix(name, "control.tar"); found {
			if control, err = readControl(bufio.NewReader(member), compression); err != nil {
				return control, nil, "", fmt.Errorf("its control file: %w", err)
			}
		}
		skip = member.N + size%2
	}
}

func decompress(r io.Reader, suffix string) (io.ReadCloser, error) {
	switch suffix {
	case "":
		return io.NopCloser(r), nil
	case ".gz":
		return gzip.NewReader(r)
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
	return nil, fmt.Errorf("its data is compressed as %q; only xz, zstd and gzip are supported", suffix)
}
