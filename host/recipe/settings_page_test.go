package recipe

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/drawn"
)

// The page shows the comment with which each manifest begins.
func TestSettingsPage(t *testing.T) {
	var page strings.Builder
	for _, name := range Names() {
		text, err := Text(name)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&page, "\n## %s\n\n```\n", name)
		for line := range strings.Lines(string(text)) {
			comment, found := strings.CutPrefix(line, "#")
			if !found {
				break
			}
			page.WriteString(strings.TrimPrefix(comment, " "))
		}
		page.WriteString("```\n")
	}
	drawn.Check(t, "../../docs/reference/recipe-settings.md", "host/recipe", page.String()+"\n")
}
