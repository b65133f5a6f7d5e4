package patch

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/patch/estatefile"
)

// few is the number of mistakes or unlisted entries that are printed.
const few = 10

// ApplyCommand returns `theseus apply`.
func ApplyCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("apply -f FILE", "Make the estate's settings match a file", 0, 0, nil)
	c.Long = c.Short + `.

It checks the whole file, writes the entries that differ, and prints the difference. A mistake
changes nothing. Secrets, and changes of backups, receivers or alerts, need the role admin.
The file may have 512 KiB. theseus export prints one, and docs/estate-file.md has the format.`
	var o client.ApplyOptions
	paths := c.Flags().StringArrayP("file", "f", nil, "the estate file; - is stdin")
	c.Flags().BoolVar(&o.DryRun, "dry-run", false, "only check the file, and print the difference")
	c.Flags().BoolVar(&o.Prune, "prune", false, "also remove what the file does not list, except versions that Theseus has withheld")
	cli.OwnVariable(c.Flags().Lookup("file"))
	cli.OwnVariable(c.Flags().Lookup("prune"))
	c.RunE = func(c *cobra.Command, _ []string) error {
		if len(*paths) != 1 { // with --prune, a second file would remove the entries of the first
			return cli.Usage(c, errors.New("give -f FILE exactly once"))
		}
		path := (*paths)[0]
		file, err := load(a.Stdin, path)
		if err != nil {
			return err
		}
		for _, name := range file.Missing {
			a.Tell(nil, "warning: %s does not exist, so the cluster keeps that secret if it has it", beside(path, name))
		}
		return a.With(c, func(api *client.Client) error {
			result, err := api.ApplySetup(c.Context(), file.Setup, o)
			if err != nil {
				return withLine(err, path, file)
			}
			return show(a, c, result)
		})
	}
	return c
}

func load(in io.Reader, path string) (*estatefile.File, error) {
	if path != "-" {
		f, err := os.Open(path)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		in = f
	}
	text, err := textfile.Read(in, estatefile.Limit)
	if err != nil {
		return nil, mistakes(path, err)
	}
	file, err := estatefile.Parse(text, func(name string) ([]byte, error) { return textfile.ReadArmored(beside(path, name)) })
	if err != nil {
		return nil, mistakes(path, err)
	}
	return file, nil
}

// beside returns the path of a file that the estate file at path names.
func beside(path, name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(filepath.Dir(path), name)
}

func mistakes(path string, err error) error {
	problem := &model.Problem{Kind: model.Refused}
	lines := strings.Split(err.Error(), "\n")
	for _, line := range lines[:min(len(lines), few)] {
		problem.Messages = append(problem.Messages, path+": "+line)
	}
	if len(lines) > few {
		problem.Messages = append(problem.Messages, fmt.Sprintf("and %d more", len(lines)-few))
	}
	return problem
}

// withLine adds the line of the key or the entry that the cluster has refused.
func withLine(err error, path string, file *estatefile.File) error {
	answer, is := errors.AsType[*model.Error](err)
	if !is {
		return err
	}
	located := file.Locate(answer.Model, answer.Key, answer.Error())
	if located == "" {
		return err
	}
	answer.Messages = []string{path + ": " + located}
	return err
}

func show(a *cli.App, c *cobra.Command, r model.SetupResult) error {
	raw, err := json.Marshal(r)
	if err != nil {
		return err
	}
	if err := a.ShowChanged(c, raw, table.Of(difference)); err != nil {
		return err
	}
	a.TellAll(r.Notes)
	for _, warning := range r.Warnings {
		a.Tell(nil, "warning: %s", warning)
	}
	var unlisted []string
	for _, one := range r.Unlisted {
		unlisted = append(unlisted, estatefile.Title(one.Section, one.Name))
	}
	if len(unlisted) > 0 {
		a.Tell(nil, "the cluster has more than the file, which --prune would remove: %s", natural.List(unlisted, few))
	}
	switch {
	case len(r.Changes) == 0:
		return a.Tell(nil, "nothing to change")
	case r.DryRun:
		return a.Tell(nil, "dry run: would write %s", model.Counted(len(r.Changes), "change"))
	}
	return a.Tell(nil, "wrote %s", model.Counted(len(r.Changes), "change"))
}

func difference(w io.Writer, r model.SetupResult) {
	for _, change := range r.Changes {
		fmt.Fprintln(w, table.Printable(string(change.Action)+" "+estatefile.Title(change.Section, change.Name)))
		for _, f := range change.Fields {
			value := cmp.Or(f.To, f.From)
			if change.Action == model.SetupUpdate {
				value = cmp.Or(f.From, "(none)") + " -> " + cmp.Or(f.To, "(none)")
			}
			fmt.Fprintln(w, "  "+table.Printable(f.Key+": "+value))
		}
	}
}
