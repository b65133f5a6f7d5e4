package pack

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
)

// A .deb is an ar archive: see deb(5).
const (
	arMagic      = "!<arch>\n"
	arHeaderSize = 60
)

// readDeb reads the control file and the data of a deb.
func (a *archive) readDeb(ctx context.Context, in *bufio.Reader) error {
	control, data, compression, err := findDebData(in)
	if err != nil {
		return unpackError(err)
	}
	a.control = control
	return a.readCompressedTar(ctx, bufio.NewReader(data), compression)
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
