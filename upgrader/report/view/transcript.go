package view

import (
	"strings"

	"github.com/theseusd/theseus/model/legacy"
)

// ShownLines returns the last n lines of the transcript for people, without those about internal steps.
func (r Run) ShownLines(n int) (shown []string) {
	for i := len(r.Transcript) - n; i < len(r.Transcript); i++ {
		line := r.Transcript[i]
		stamp, text, _ := strings.Cut(line, " ")
		switch brief := r.briefLine(i, text); {
		case brief == text:
			shown = append(shown, line)
		case brief != "":
			shown = append(shown, stamp+" "+brief)
		}
	}
	return shown
}

// briefLine returns what people see of the text of line i.
func (r Run) briefLine(i int, text string) string {
	if brief, has := r.BriefLines[i]; has {
		return brief
	}
	if r.predatesResults() {
		return legacy.ShownLine(text)
	}
	return text
}
