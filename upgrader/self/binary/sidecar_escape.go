package binary

import (
	"strings"
	"unicode/utf8"
)

// Paths, arguments and the environment may hold any bytes, but JSON only UTF-8. A record stores an invalid
// byte as the private-use character escapeBase+byte, which earlier releases read as ordinary text.
const escapeBase = 0x10ff00

// Escape returns text as valid UTF-8, for a record.
func Escape(text string) string {
	var b strings.Builder
	for text != "" {
		r, size := utf8.DecodeRuneInString(text)
		if r == utf8.RuneError && size == 1 || r >= escapeBase {
			b.WriteRune(escapeBase + rune(text[0]))
			size = 1
		} else {
			b.WriteRune(r)
		}
		text = text[size:]
	}
	return b.String()
}

// Unescape reverses Escape.
func Unescape(text string) string {
	var b strings.Builder
	for _, r := range text {
		if r >= escapeBase {
			b.WriteByte(byte(r - escapeBase))
		} else {
			b.WriteRune(r)
		}
	}
	return b.String()
}
