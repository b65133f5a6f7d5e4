package logtail

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"unicode"

	"github.com/theseusd/theseus/model"
)

// Text formats a line for display, without a newline. Control characters are escaped. A multi-line value,
// such as a stack trace, follows on indented lines.
func Text(l model.LogLine) string {
	var text, below strings.Builder
	fmt.Fprintf(&text, "%s %s %s %-5s %s", l.Time.UTC().Format("2006-01-02T15:04:05.000Z"),
		escaped(l.Member), escaped(cmp.Or(l.Version, "-")), escaped(strings.ToUpper(l.Level)), escaped(l.Message))
	for _, f := range l.Fields {
		fmt.Fprintf(&text, " %s=", escaped(f.Name))
		switch {
		case strings.Contains(f.Value, "\n"):
			for line := range strings.SplitSeq(f.Value, "\n") {
				below.WriteString("\n    " + escaped(strings.ReplaceAll(line, "\t", "    ")))
			}
		case f.Value == "" || strings.ContainsAny(f.Value, ` ="`):
			text.WriteString(strconv.Quote(f.Value))
		default:
			text.WriteString(escaped(f.Value))
		}
	}
	return text.String() + below.String()
}

func escaped(s string) string {
	if strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsPrint(r) }) {
		return strconv.Quote(s)
	}
	return s
}
