package cli

import (
	"fmt"
	"io"
	"math"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/cmd/internal/helptext"
)

// CommandGroup lists commands under a separate title in c's help.
func CommandGroup(c *cobra.Command, title string, commands ...*cobra.Command) {
	c.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, sub := range commands {
		sub.GroupID = title
	}
	c.AddCommand(commands...)
}

// usage prints the part of a command's help that follows its description.
func (a *App) usage(c *cobra.Command) error {
	w := c.OutOrStderr()
	columns := 0 // no wrapping
	if most := a.Columns(); most < math.MaxInt {
		columns = most
	}
	fmt.Fprintf(w, "Usage:\n  %s\n", c.UseLine())
	if c.HasAvailableSubCommands() {
		fmt.Fprintf(w, "  %s COMMAND\n", c.CommandPath())
	}
	if c.HasExample() {
		fmt.Fprintf(w, "\nExamples:\n%s\n", c.Example)
	}
	for _, g := range append(c.Groups(), &cobra.Group{Title: "Commands"}) {
		commandsOf(w, c, g)
	}
	for _, t := range helptext.FlagGroups(c) {
		flagsOf(w, strings.TrimSpace("Flags "+t.Title), t.Flags, columns)
	}
	flagsOf(w, "Global flags", c.InheritedFlags(), columns)
	return nil
}

func commandsOf(w io.Writer, c *cobra.Command, g *cobra.Group) {
	title := "\n" + g.Title + ":\n"
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() && sub.GroupID == g.ID {
			fmt.Fprintf(w, "%s  %-*s %s\n", title, sub.NamePadding(), sub.Name(), sub.Short)
			title = ""
		}
	}
}

func flagsOf(w io.Writer, title string, f *pflag.FlagSet, columns int) {
	if f.HasAvailableFlags() {
		fmt.Fprintf(w, "\n%s:\n%s", title, f.FlagUsagesWrapped(columns))
	}
}
