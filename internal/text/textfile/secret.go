package textfile

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"strings"
)

// lineLimit is the size limit of FirstLine, in bytes.
const lineLimit = 1 << 20

// FirstLine returns the bytes of the first line in r, with its end. It does not wait for more input.
func FirstLine(r io.Reader) ([]byte, error) {
	var line []byte
	for in := bufio.NewReader(r); !endsLine(line); {
		b, err := in.ReadByte()
		switch {
		case errors.Is(err, io.EOF):
			return line, nil
		case err != nil:
			return nil, err
		case len(line) == lineLimit:
			return nil, tooLarge(lineLimit)
		}
		line = append(line, b)
	}
	return line, nil
}

func endsLine(line []byte) bool {
	switch {
	case bytes.HasPrefix(line, []byte(littleEndian)):
		return len(line)%2 == 0 && bytes.HasSuffix(line, []byte("\n\x00"))
	case bytes.HasPrefix(line, []byte(bigEndian)):
		return len(line)%2 == 0 && bytes.HasSuffix(line, []byte("\x00\n"))
	}
	return bytes.HasSuffix(line, []byte("\n"))
}

// Secret decodes a password. It keeps spaces and strips trailing line ends. The error does not quote the
// password.
func Secret(raw []byte) (string, error) {
	text, err := fromUTF16(raw)
	if err != nil || firstInvalid(text) >= 0 {
		return "", errors.New("it is not text in UTF-8, or in UTF-16 with a byte-order mark: save it as UTF-8")
	}
	return strings.TrimRight(strings.TrimLeft(string(text), byteOrderMark), "\r\n"), nil
}

// Readings returns the possible values of a secret that was set from raw: the decoded text and, if they
// differ, the raw bytes. Earlier releases did not decode secrets.
func Readings(raw []byte) []string {
	verbatim := strings.TrimRight(string(raw), "\r\n")
	if text, err := Secret(raw); err == nil && text != verbatim {
		return []string{text, verbatim}
	}
	return []string{verbatim}
}
