package e2e

import (
	"fmt"
	"strings"
)

// block is a piece of shell in a document. The tests run it unless the comment before it says why not:
//
//	<!-- not run: REASON -->
//
// A block of the type "text" shows the output of the block of shell before it.
type block struct {
	page    string
	line    int
	section string // the last heading of level 2 above it
	step    string // the last heading of level 3 in that section
	code    string
	output  string // lines that the code must print; see missingLines
	notRun  string // the reason; "" when it is run
}

const notRunMark = "<!-- not run:"

// blocks finds the blocks of shell in a document, also those within a list.
func blocks(document string) (all []block, err error) {
	lines := strings.Split(document, "\n")
	var section, step string
	for i := 0; i < len(lines); i++ {
		if title, is := strings.CutPrefix(lines[i], "## "); is {
			section, step = title, ""
		} else if title, is := strings.CutPrefix(lines[i], "### "); is {
			step = title
		}
		indent, fence, found := strings.Cut(lines[i], "```")
		if !found || strings.TrimSpace(indent) != "" || fence == "" {
			continue
		}
		b := block{line: i + 1, section: section, step: step}
		if i > 0 {
			b.notRun = reason(lines[i-1])
		}
		for i++; i < len(lines) && strings.TrimSpace(lines[i]) != "```"; i++ {
			b.code += strings.TrimPrefix(lines[i], indent) + "\n"
		}
		if i == len(lines) {
			return nil, fmt.Errorf("line %d: the block does not end", b.line)
		}
		if fence == "sh" {
			all = append(all, b)
		} else if fence == "text" {
			if len(all) == 0 || all[len(all)-1].notRun != "" || all[len(all)-1].section != section {
				return nil, fmt.Errorf("line %d: this output follows no block that is run", b.line)
			}
			all[len(all)-1].output += b.code
		}
	}
	return all, nil
}

func reason(line string) string {
	text, marked := strings.CutPrefix(strings.TrimSpace(line), notRunMark)
	if !marked {
		return ""
	}
	return strings.TrimSpace(strings.TrimSuffix(text, "-->"))
}
