package table

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// Short abbreviates an image digest.
func Short(image string) string {
	digest := strings.TrimPrefix(image, "sha256:")
	return digest[:min(12, len(digest))]
}

// Yes returns "yes" or "no".
func Yes(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// Seconds truncates a timestamp to seconds.
func Seconds(stamp string) string {
	t := timetext.Stored(stamp)
	if t.IsZero() {
		return stamp
	}
	return t.UTC().Format(time.RFC3339)
}

// Optional writes a row unless text is empty.
func Optional(w io.Writer, name, text string) {
	if text != "" {
		Row(w, name, text)
	}
}

// Size formats a byte count.
func Size(n int64) string {
	switch {
	case n < 1<<10:
		return model.Counted(n, "byte")
	case n < 1<<20:
		return fmt.Sprintf("%.1f KiB", float64(n)/(1<<10))
	}
	return fmt.Sprintf("%.1f MiB", float64(n)/(1<<20))
}

// Printable stops server text from controlling the terminal or disguising itself. A line feed within s is
// shown as an escape sequence, and other control characters are dropped.
func Printable(s string) string {
	return strings.Map(func(r rune) rune {
		if r < ' ' && r != '\t' || r >= 0x7f && r < 0xa0 || unicode.Is(unicode.Bidi_Control, r) {
			return -1
		}
		return r
	}, strings.ReplaceAll(strings.TrimRight(s, "\r\n"), "\n", `\n`))
}

// Folded wraps text into lines, and limits their number to most. The last line holds the remainder.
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

// OrDash joins the parts that are not empty, or returns a dash.
func OrDash(parts ...string) string {
	return cmp.Or(strings.Join(slices.DeleteFunc(parts, Empty), ", "), "-")
}

// Empty reports whether a text is empty.
func Empty(text string) bool { return text == "" }
