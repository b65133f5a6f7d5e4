package textfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

// Limit is the size limit, in bytes, of a file that has no limit of its own.
const Limit = 4 << 20

// Read returns the text in r, decoded.
func Read(r io.Reader, limit int64) ([]byte, error) {
	raw, err := readAll(r, limit)
	if err != nil {
		return nil, err
	}
	return Decode(raw)
}

// ReadFile returns the text in a file, decoded.
func ReadFile(path string, limit int64) ([]byte, error) {
	raw, err := ReadVerbatim(path, limit)
	if err != nil {
		return nil, err
	}
	text, err := Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return text, nil
}

// ReadArmored returns the text of a key, certificate or token, without blanks around its lines.
// Comments in such files may have any encoding, so bytes that are not UTF-8 are left to the parser.
func ReadArmored(path string) ([]byte, error) {
	raw, err := ReadVerbatim(path, Limit)
	if err != nil {
		return nil, err
	}
	var text []byte
	for line := range bytes.Lines(Normalize(raw)) {
		line = bytes.TrimLeft(line, byteOrderMark)                   // concatenated files may have a byte-order mark on any line
		line = bytes.ReplaceAll(line, []byte("\u00a0"), []byte(" ")) // text copied from a web page may have non-breaking spaces
		text = append(append(text, bytes.TrimSpace(line)...), '\n')
	}
	return text, nil
}

// ReadVerbatim returns the bytes of a file unchanged, as a signature needs them.
func ReadVerbatim(path string, limit int64) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	if info, err := f.Stat(); err == nil && info.Size() > limit {
		return nil, fmt.Errorf("%s: %w", path, tooLarge(limit))
	}
	raw, err := readAll(f, limit)
	if _, large := err.(tooLarge); large {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return raw, err
}

func readAll(r io.Reader, limit int64) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(r, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(raw)) > limit {
		return nil, tooLarge(limit)
	}
	return raw, nil
}

// tooLarge is the error for input that exceeds a size limit. Its value is the limit.
type tooLarge int64

func (limit tooLarge) Error() string {
	return fmt.Sprintf("it is larger than %d bytes, the limit: check that it is the right file", int64(limit))
}
