package patch

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

var rewrite = flag.Bool("update", false, "write the runbook in docs/reference/runbook.md")

func runbook() string {
	var text strings.Builder
	text.WriteString("| cause | needs you | it says | command, and choices |\n|---|---|---|---|\n")
	for _, row := range waitTable() {
		var advice string
		if row.onHost {
			advice = "on that host: "
		}
		if row.command != "" {
			advice += "`" + strings.ReplaceAll(row.command, "|", `\|`) + "`"
		}
		for _, choice := range row.choices {
			advice += choice.String()
		}
		fmt.Fprintf(&text, "| `%s` | %s | %s | %s |\n", row.cause, cmp.Or(row.after.words, "never"), row.text, advice)
	}
	return text.String()
}

func TestRunbook(t *testing.T) {
	const file = "../../docs/reference/runbook.md"
	page, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	old := string(regexp.MustCompile(`(?m)^\| cause \| needs you .*\n(\|.*\n)*`).Find(page))
	if old == runbook() {
		return
	}
	if !*rewrite || old == "" {
		t.Fatalf("the runbook in %s is missing, or differs from waitTable: run this test with -update", file)
	}
	if err := os.WriteFile(file, []byte(strings.Replace(string(page), old, runbook(), 1)), 0o644); err != nil {
		t.Fatal(err)
	}
}
