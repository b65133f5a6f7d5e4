package patch

import (
	"fmt"

	"github.com/spf13/cobra"
	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/upgrader/patch/estatefile"
)

// ExportCommand returns `theseus export`.
func ExportCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("export", "Print the estate's settings as a file for theseus apply", 0, 0, nil)
	c.Long = c.Short + `.

The file has labels, schedules, blackouts, versions withheld by hand, the backup schedule, receivers
and alerts. In place of each secret it names a file, which this command does not write. It is YAML,
or JSON with -o json. docs/estate-file.md has the format.`
	c.RunE = func(c *cobra.Command, _ []string) error {
		if a.Asked() == "name" {
			return cli.Usage(c, fmt.Errorf("output %q: expected yaml or json", a.Asked()))
		}
		return a.With(c, func(api *client.Client) error { return export(a, c, api) })
	}
	return c
}

func export(a *cli.App, c *cobra.Command, api *client.Client) error {
	setup, err := api.ExportSetup(c.Context())
	if err != nil {
		return err
	}
	text, err := estatefile.Format(setup)
	if err != nil {
		return err
	}
	if a.Asked() != "json" {
		_, err = a.Stdout.Write(text)
		return err
	}
	var sections map[string]any
	if err := yaml.Unmarshal(text, &sections); err != nil {
		return err
	}
	return cli.ShowValue(a, c, sections, nil)
}
