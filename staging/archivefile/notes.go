package archivefile

import (
	"bytes"
	"errors"
	"fmt"
	"unicode"
	"unicode/utf8"

	"github.com/theseusd/theseus/internal/text/textfile"
)

// CheckNotes fails for notes that cannot be shown unchanged on a page and in a terminal.
func CheckNotes(text []byte) error {
	const plain = "it must be plain text in UTF-8, with Unix line ends and no characters that change the direction of text"
	odd := func(r rune) bool {
		return unicode.IsControl(r) && r != '\n' && r != '\t' || unicode.Is(unicode.Bidi_Control, r)
	}
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return errors.New("it is empty: leave it out")
	case len(text) > NotesLimit:
		return errors.New("it is too long: write at most 16 KiB, and link to the details")
	case !utf8.Valid(text):
		return errors.New(plain)
	}
	if at := bytes.IndexFunc(text, odd); at >= 0 {
		r, _ := utf8.DecodeRune(text[at:])
		return fmt.Errorf("%s: character %+q: %s", textfile.Position(text, at), r, plain)
	}
	return nil
}
