package main

import (
	_ "embed"
	"strings"

	"github.com/spf13/cobra"
)

// examplesScript holds the examples of the help; a test runs it against a real cluster. Each command
// has a paragraph under a heading line. Lines that start with "# " are shown but not run.
// Paragraphs without a heading are setup.
//
//go:embed examples.sh
var examplesScript string

const exampleHeading = "#: "

// addExamples gives each command below c its examples.
func addExamples(c *cobra.Command) {
	setExamples(c, allExamples())
}

func setExamples(c *cobra.Command, all map[string]string) {
	if lines, known := all[c.CommandPath()]; known {
		c.Example = lines
	}
	for _, sub := range c.Commands() {
		setExamples(sub, all)
	}
}

// allExamples returns the examples by command path.
func allExamples() map[string]string {
	all := map[string]string{}
	for paragraph := range strings.SplitSeq(examplesScript, "\n\n") {
		first, rest, _ := strings.Cut(strings.TrimSpace(paragraph), "\n")
		if command, named := strings.CutPrefix(first, exampleHeading); named {
			var shown []string
			for line := range strings.SplitSeq(rest, "\n") {
				shown = append(shown, "  "+strings.TrimPrefix(line, "# "))
			}
			all[command] = strings.Join(shown, "\n")
		}
	}
	return all
}
