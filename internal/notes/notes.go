// Package notes holds the rule for the notes that a package carries for operators.
package notes

import (
	"bytes"
	"fmt"
	"unicode"
	"unicode/utf8"

	"github.com/theseusd/theseus/internal/textfile"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Unreadable says why a text cannot be shown as it is, on a page and in a terminal; or "".
func Unreadable(text []byte) string {
	const plain = "it must be plain text in UTF-8, with Unix line ends and no characters that change the direction of text"
	odd := func(r rune) bool {
		return unicode.IsControl(r) && r != '\n' && r != '\t' || unicode.Is(unicode.Bidi_Control, r)
	}
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return "it is empty: leave it out"
	case len(text) > archivefile.NotesLimit:
		return "it is too long: write at most 16 KiB, and where to read more"
	case !utf8.Valid(text):
		return plain
	}
	if at := bytes.IndexFunc(text, odd); at >= 0 {
		r, _ := utf8.DecodeRune(text[at:])
		return fmt.Sprintf("%s: character %+q: %s", textfile.Position(text, at), r, plain)
	}
	return ""
}
