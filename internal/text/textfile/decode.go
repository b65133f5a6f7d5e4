// Package textfile reads text as editors and shells save it: in UTF-8, or UTF-16 with a byte-order
// mark, and with any kind of line end. Every read has a size limit.
package textfile

import (
	"bytes"
	"fmt"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
)

const byteOrderMark = "\ufeff"

// Normalize returns raw in UTF-8, without a byte-order mark and with LF line ends. It leaves invalid bytes
// unchanged; Decode rejects them.
func Normalize(raw []byte) []byte {
	text, err := fromUTF16(raw)
	if err != nil {
		text = raw
	}
	return withLF(bytes.TrimPrefix(text, []byte(byteOrderMark)))
}

func withLF(text []byte) []byte {
	if !bytes.Contains(text, []byte("\r")) {
		return text
	}
	if !bytes.Contains(text, []byte("\n")) {
		return bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	out := make([]byte, 0, len(text))
	for line := range bytes.Lines(text) {
		out = append(out, bytes.TrimRight(line, "\r\n")...)
		if line[len(line)-1] == '\n' {
			out = append(out, '\n')
		}
	}
	return out
}

// Decode is like Normalize, but returns an error with the position of the first byte that is not text.
func Decode(raw []byte) ([]byte, error) {
	text, err := fromUTF16(raw)
	if err != nil {
		return nil, err
	}
	text = withLF(bytes.TrimPrefix(text, []byte(byteOrderMark)))
	switch at := firstInvalid(text); {
	case at < 0:
		return text, nil
	case bytes.IndexByte(text, 0) >= 0:
		return nil, fmt.Errorf("%s: byte %#02x: it is binary data, or UTF-16 without a byte-order mark: save or send the text as UTF-8",
			Position(text, at), text[at])
	default:
		return nil, fmt.Errorf("%s: byte %#02x is not UTF-8 (Windows-1252, perhaps): save or send the text as UTF-8", Position(text, at), text[at])
	}
}

// Position returns the line and column of the byte at offset, both counted from 1.
func Position(text []byte, offset int) string {
	before := text[:offset]
	line := before[bytes.LastIndexByte(before, '\n')+1:]
	return fmt.Sprintf("line %d, column %d", bytes.Count(before, []byte("\n"))+1, utf8.RuneCount(line)+1)
}

// firstInvalid returns the offset of the first byte that is NUL or not UTF-8, or -1.
func firstInvalid(text []byte) int {
	if utf8.Valid(text) {
		return bytes.IndexByte(text, 0)
	}
	for at := 0; ; {
		r, size := utf8.DecodeRune(text[at:])
		if r == 0 || r == utf8.RuneError && size == 1 {
			return at
		}
		at += size
	}
}

// The byte-order marks of UTF-16.
const (
	littleEndian = "\xff\xfe"
	bigEndian    = "\xfe\xff"
)

// fromUTF16 converts raw to UTF-8 if it begins with a byte-order mark of UTF-16, and else returns it unchanged.
func fromUTF16(raw []byte) ([]byte, error) {
	if !bytes.HasPrefix(raw, []byte(littleEndian)) && !bytes.HasPrefix(raw, []byte(bigEndian)) {
		return raw, nil
	}
	text, err := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder().Bytes(raw)
	if err != nil {
		return nil, err
	}
	if at := bytes.IndexRune(text, utf8.RuneError); at >= 0 { // the decoder puts it in place of an invalid character
		return nil, fmt.Errorf("%s: it is not a valid character of UTF-16: correct it, and save or send the text as UTF-8",
			Position(text, at))
	}
	return text, nil
}
