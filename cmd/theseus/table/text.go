package table

import (
	"fmt"
	"io"
	"strings"
	"time"
	"unicode"

	"github.com/theseusd/theseus/model"
)

// Short is enough of an image's digest to tell two of them apart.
func Short(image string) string {
	digest := strings.TrimPrefix(image, "sha256:")
	return digest[:min(12, len(digest))]
}

// Yes is yes or no.
func Yes(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// Seconds is a stamp without what is finer.
func Seconds(stamp string) string {
	t, err := time.Parse(time.RFC3339, stamp)
	if err != nil {
		return stamp
	}
	return t.UTC().Format(time.RFC3339)
}

// Optional is a row that is left out when it has no text.
func Optional(w io.Writer, name, text string) {
	if text != "" {
		Row(w, name, text)
	}
}

// Size is a number of bytes for people.
func Size(n int64) string {
	switch {
	case n < 1<<10:
		return model.Counted(n, "byte")
	case n < 1<<20:
		return fmt.Sprintf("%.1f KiB", float64(n)/(1<<10))
	}
	return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
}

// Printable keeps what a server sent from steering the terminal, and from reading as something else
// than it is. A line feed within s is shown as \n, and other control characters are dropped.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' && r != '\t' || r >= 0x7f && r < 0xa0 || unicode.Is(unicode.Bidi_Control, r) {
			return -1
		}
		return r
	}, strings.ReplaceAll(strings.TrimRight(s, "\r\n"), "\n", `\n`))
}

// Folded is text in so many lines at most, cut between words. The last one has all the rest.
func Folded(text string, width, most int) (lines []string) {
	rest := ""
	for _, word := range strings.Fields(text) {
		if rest != "" && len(rest)+1+len(word) > width && len(lines) < most-1 {
			lines, rest = append(lines, rest), word
			continue
		}
		rest = strings.TrimSpace(rest + " " + word)
	}
	return append(lines, rest)
}
