package runview

import (
	"strings"

	"github.com/theseusd/theseus/internal/member/legacy"
)

// ShownLines returns the last n lines of the transcript for people, without those about internal steps.
func (r Run) ShownLines(n int) (shown []string) {
	for i := len(r.Transcript) - n; i < len(r.Transcript); i++ {
		stamp, text, _ := strings.Cut(r.Transcript[i], " ")
		if brief, has := r.BriefLines[i]; has {
			text = brief
		} else if r.predatesResults() {
			text = legacy.ShownLine(text)
		}
		if text != "" {
			shown = append(shown, stamp+" "+text)
		}
	}
	return shown
}
