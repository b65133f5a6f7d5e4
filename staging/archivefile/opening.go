package archivefile

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"errors"
	"io"
)

// openingLimit is the combined size limit of the leading metadata files.
const openingLimit = ManifestLimit + SumsLimit + SignatureLimit + 64<<10

// Opening extracts the leading metadata files from the first bytes of a package. The boolean is false if more
// bytes may yield another file. Opening validates nothing; List does that once the archive is complete.
func Opening(first []byte) (files map[string][]byte, all bool) {
	switch {
	case len(first) < len(ZipMark):
		return nil, false
	case bytes.HasPrefix(first, []byte(ZipMark)):
		return zipOpening(first)
	case bytes.HasPrefix(first, []byte(gzipMark)):
		return tarOpening(first)
	}
	return nil, true
}

func zipOpening(first []byte) (files map[string][]byte, all bool) {
	files = map[string][]byte{}
	for rest := first; ; {
		name, header, known := localName(rest)
		if !known {
			return files, len(first) > openingLimit
		}
		_, twice := files[name]
		if limitOf(name) == 0 || twice || binary.LittleEndian.Uint16(header[8:]) != zip.Store {
			return files, true
		}
		rest = rest[len(header):]
		size, after := int64(binary.LittleEndian.Uint32(header[18:])), int64(0)
		if binary.LittleEndian.Uint16(header[6:])&flagDescriptor != 0 {
			size, after = sizeFromDescriptor(rest), descriptorLength
		}
		if size < 0 || int64(len(rest)) < size+after {
			return files, len(first) > openingLimit
		}
		files[name], rest = rest[:size], rest[size+after:]
	}
}

// localName returns the local header at the start of b, and its file name. The name is "" if b does
// not start with a header, and known is false if the header is incomplete.
func localName(b []byte) (name string, header []byte, known bool) {
	if len(b) < LocalLength {
		return "", nil, false
	}
	if !bytes.HasPrefix(b, []byte(ZipMark)) {
		return "", b[:LocalLength], true
	}
	end := LocalLength + int(binary.LittleEndian.Uint16(b[26:]))
	whole := end + int(binary.LittleEndian.Uint16(b[28:]))
	if len(b) < whole {
		return "", nil, false
	}
	return string(b[LocalLength:end]), b[:whole], true
}

// sizeFromDescriptor returns the size of the file at the start of b, for a file whose size is stated only in
// the descriptor after its data. It returns -1 if b ends before the descriptor.
func sizeFromDescriptor(b []byte) int64 {
	for at := 0; ; at++ {
		next := bytes.Index(b[at:], []byte(descriptorMark))
		if next < 0 || len(b) < at+next+descriptorLength {
			return -1
		}
		if at += next; int(binary.LittleEndian.Uint32(b[at+12:])) == at {
			return int64(at)
		}
	}
}

func tarOpening(first []byte) (files map[string][]byte, all bool) {
	files = map[string][]byte{}
	gz, err := gzip.NewReader(bytes.NewReader(first))
	if err != nil {
		return files, !errors.Is(err, io.ErrUnexpectedEOF) && !errors.Is(err, io.EOF)
	}
	for in := tar.NewReader(io.LimitReader(gz, openingLimit)); ; {
		var text []byte
		h, err := in.Next()
		if err == nil {
			if _, twice := files[h.Name]; twice || h.Size > limitOf(h.Name) || limitOf(h.Name) == 0 {
				return files, true
			}
			text, err = io.ReadAll(in)
		}
		if err != nil {
			return files, !errors.Is(err, io.ErrUnexpectedEOF) || len(first) > openingLimit
		}
		files[h.Name] = text
	}
}
