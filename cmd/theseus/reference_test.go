package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/cmd/theseus/cli"
)

const (
	writeReference = "go test ./cmd/theseus -run TestReference -update"
	referenceHead  = "# Commands\n\n<!-- generated from the help: " + writeReference + " -->\n\n" +
		"This page has the help of every command. See also [exit codes, output and logins](cli.md), and [runs](runs.md).\n\n"
)

func TestReference(t *testing.T) {
	const file = "../../docs/reference/commands.md"
	want := reference(rootCommand(&cli.App{}))
	if *update {
		if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != want {
		t.Errorf("%s differs from the help: run `%s`", file, writeReference)
	}
}

// reference renders the help of root and of all visible commands below it as Markdown.
func reference(root *cobra.Command) string {
	page := referenceHead
	for _, c := range everyCommand(root) {
		if !c.IsAvailableCommand() {
			continue
		}
		page += "## " + c.CommandPath() + "\n\n" + commandTable(c)
		page += "```\n" + strings.TrimSpace(cmp.Or(c.Long, c.Short+".")) + "\n"
		if !c.HasSubCommands() || c.Use != c.Name() {
			page += "\nUsage:\n  " + strings.TrimSuffix(c.UseLine(), " [flags]") + "\n"
		}
		if c.Example != "" {
			page += "\nExamples:\n" + strings.TrimRight(c.Example, "\n") + "\n"
		}
		page += "```\n\n" + flagTable(c)
	}
	return strings.TrimSuffix(page, "\n")
}

func commandTable(c *cobra.Command) string {
	var rows string
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() {
			anchor := strings.ReplaceAll(sub.CommandPath(), " ", "-")
			rows += fmt.Sprintf("| [%s](#%s) | %s |\n", sub.Name(), anchor, markdownCell.Replace(sub.Short))
		}
	}
	return markdownTable("command", rows)
}

func flagTable(c *cobra.Command) string {
	var rows string
	c.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		argument, usage := pflag.UnquoteUsage(f)
		name := strings.TrimSpace("--" + f.Name + " " + argument)
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		zero := slices.Contains([]string{"", "false", "0", "0s", "[]"}, f.DefValue)
		if !zero && !strings.Contains(usage, "(default") {
			usage += " (default " + f.DefValue + ")"
		}
		rows += fmt.Sprintf("| `%s` | %s |\n", name, markdownCell.Replace(usage))
	})
	return markdownTable("flag", rows)
}

var markdownCell = strings.NewReplacer("|", `\|`, "*", `\*`, "<", `\<`, "\n", " ")

func markdownTable(subject, rows string) string {
	if rows == "" {
		return ""
	}
	return "| " + subject + " | purpose |\n|---|---|\n" + rows + "\n"
}
