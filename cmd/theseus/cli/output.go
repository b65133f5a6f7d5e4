package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

// Format returns the output format, one of table.Formats or of MoreFormats.
func (a *App) Format(c *cobra.Command) (string, error) {
	switch a.flags.output {
	case "":
		if a.OutTerminal {
			return "table", nil
		}
		return "json", nil
	}
	known := append(table.Formats(), strings.Fields(c.Annotations[formatsAnnotation])...)
	if !slices.Contains(known, a.flags.output) {
		return "", Usage(c, fmt.Errorf("output %q: expected %s", a.flags.output, strings.Join(known, ", ")))
	}
	return a.flags.output, nil
}

const formatsAnnotation = "formats"

// MoreFormats lets -o name formats that a command writes by itself.
func MoreFormats(c *cobra.Command, names ...string) *cobra.Command {
	if c.Annotations == nil {
		c.Annotations = map[string]string{}
	}
	c.Annotations[formatsAnnotation] = strings.Join(names, " ")
	return c
}

// Asked returns the explicitly requested format, or "".
func (a *App) Asked() string { return a.flags.output }

// formatIn returns the format requested by a command line that failed to parse, or "".
func formatIn(args []string, env func(string) string) (format string) {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	f.ParseErrorsAllowlist.UnknownFlags = true
	f.Usage = func() {}
	f.StringVarP(&format, "output", "o", "", "")
	f.StringVar(&format, "format", "", "")
	_ = f.Parse(args) // the error was already reported
	return cmp.Or(format, env("THESEUS_FORMAT"), env("THESEUS_OUTPUT"))
}

// Lines returns the writer for live output: stdout, unless that is reserved for the final state.
func (a *App) Lines() io.Writer {
	if a.flags.output == "json" || a.flags.output == "yaml" {
		return a.Stderr
	}
	return a.Stdout
}

// Show writes raw to stdout in the format asked for.
func (a *App) Show(c *cobra.Command, raw json.RawMessage, t table.Rows) error {
	format, err := a.Format(c)
	if err != nil {
		return err
	}
	return table.Write(a.Stdout, raw, format, a.Columns(), t)
}

// ShowValue is like App.Show for a value that is not encoded yet.
func ShowValue[V any](a *App, c *cobra.Command, value V, t table.Rows) error {
	raw, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return a.Show(c, raw, t)
}

// ShowChanged is like Show, for the result of a change. The change has already happened, so it is not an
// error if -o name finds nothing to print.
func (a *App) ShowChanged(c *cobra.Command, raw json.RawMessage, t table.Rows) error {
	err := a.Show(c, raw, t)
	if errors.Is(err, table.ErrNoNames) {
		return a.Tell(nil, "done; the result has no names for -o name to print")
	}
	return err
}

// TellAll is like Tell for each of the notes.
func (a *App) TellAll(notes []string) {
	for _, note := range notes {
		a.Tell(nil, "%s", note)
	}
}

// Overwrite is the flag --force of a command that writes a file.
type Overwrite struct{ force bool }

// OverwriteFlag adds that flag to c.
func OverwriteFlag(c *cobra.Command) *Overwrite {
	var o Overwrite
	c.Flags().BoolVar(&o.force, "force", false, "overwrite the file if it exists")
	return &o
}

// Allows returns an error if the file exists, and the flag is not set.
func (o *Overwrite) Allows(file string) error {
	if file == "" || o.force {
		return nil
	}
	_, err := os.Lstat(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil
	case err != nil:
		return err
	}
	return model.Problemf(model.Conflict, "%s exists: choose another name, or overwrite it with --force", file)
}
