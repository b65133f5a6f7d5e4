// Package textfile reads text as editors and shells save it: in UTF-8 or UTF-16, with or without
// a byte-order mark, and with any kind of line end. Every read has a size limit.
package textfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"unicode/utf16"
	"unicode/utf8"
)

const byteOrderMark = "\ufeff"

// Normalize returns raw in UTF-8, without a byte-order mark and with LF line ends. It leaves invalid bytes
// unchanged; Decode rejects them.
func Normalize(raw []byte) []byte {
	text := bytes.TrimPrefix(fromUTF16(raw), []byte(byteOrderMark))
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
	text := Normalize(raw)
	switch at := firstInvalid(text); {
	case at < 0:
		return text, nil
	case bytes.IndexByte(text, 0) >= 0:
		return nil, fmt.Errorf("%s: byte %#02x: it is binary data, not text in UTF-8 or UTF-16", Position(text, at), text[at])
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

// utf16Order returns the byte order of UTF-16 text, or nil for other input. Without a byte-order mark, UTF-16
// is recognized by the NUL in its first character.
func utf16Order(raw []byte) binary.ByteOrder {
	switch {
	case len(raw) < 2:
		return nil
	case raw[0] == 0xff && raw[1] == 0xfe, raw[0] != 0 && raw[1] == 0:
		return binary.LittleEndian
	case raw[0] == 0xfe && raw[1] == 0xff, raw[0] == 0 && raw[1] != 0:
		return binary.BigEndian
	}
	return nil
}

// fromUTF16 converts raw to UTF-8 if all of it is valid UTF-16, and else returns it unchanged.
func fromUTF16(raw []byte) []byte {
	order := utf16Order(raw)
	if order == nil || len(raw)%2 != 0 {
		return raw
	}
	text := make([]byte, 0, len(raw)/2)
	for rest := raw; len(rest) > 0; rest = rest[2:] {
		r := rune(order.Uint16(rest))
		if utf16.IsSurrogate(r) {
			if rest = rest[2:]; len(rest) == 0 {
				return raw
			}
			if r = utf16.DecodeRune(r, rune(order.Uint16(rest))); r == utf8.RuneError {
				return raw
			}
		}
		text = utf8.AppendRune(text, r)
	}
	return text
}
