package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/theseusd/theseus/internal/text/textfile"
)

// Check returns an error, with line and column, unless text is one JSON value that can be decoded
// without loss.
func Check(text []byte) error {
	if !json.Valid(text) {
		return syntaxError(text)
	}
	if at := loneSurrogate(text); at >= 0 {
		return fmt.Errorf("%s: %s is half of a surrogate pair, not a character: check the encoding of the source", textfile.Position(text, at), text[at:at+escapeLength])
	}
	return nil
}

// syntaxError describes the first error in invalid JSON. It quotes only one character, because the text may
// hold secrets.
func syntaxError(text []byte) error {
	var syntax *json.SyntaxError
	err := json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage))
	switch {
	case len(bytes.TrimSpace(text)) == 0:
		return errors.New("it is empty")
	case err == nil:
		errors.As(json.Unmarshal(text, new(json.RawMessage)), &syntax)
		return fmt.Errorf("%s: more bytes after the value", textfile.Position(text, int(syntax.Offset)-1))
	case !errors.As(err, &syntax):
		return fmt.Errorf("%s: unexpected EOF: a quote or bracket is not closed", textfile.Position(text, len(bytes.TrimRight(text, " \t\r\n"))))
	}
	at := int(syntax.Offset) - 1
	where := textfile.Position(text, at)
	switch r, _ := utf8.DecodeRune(text[at:]); {
	case r > unicode.MaxASCII: // encoding/json would name its first byte
		return fmt.Errorf("%s: invalid character %q", where, r)
	case (r == '}' || r == ']') && bytes.HasSuffix(bytes.TrimSpace(text[:at]), []byte(",")):
		return fmt.Errorf("%s: invalid character %q after a comma: remove the comma", where, r)
	}
	return fmt.Errorf("%s: %w", where, err)
}

const escapeLength = len(`\ud800`)

// loneSurrogate returns the offset of the first escape in valid JSON that encoding/json would
// replace by U+FFFD, or -1.
func loneSurrogate(text []byte) int {
	for at := 0; ; {
		next := bytes.IndexByte(text[at:], '\\')
		if next < 0 {
			return -1
		}
		at += next
		switch r := escaped(text[at:]); {
		case !utf16.IsSurrogate(r):
			at += 2
		case utf16.DecodeRune(r, escaped(text[at+escapeLength:])) == utf8.RuneError:
			return at
		default:
			at += 2 * escapeLength
		}
	}
}

// escaped returns the code of the \u escape that text begins with, or 0.
func escaped(text []byte) rune {
	if !bytes.HasPrefix(text, []byte(`\u`)) {
		return 0
	}
	code, _ := strconv.ParseUint(string(text[2:escapeLength]), 16, 16) // the JSON is valid
	return rune(code)
}
