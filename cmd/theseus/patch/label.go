package patch

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
)

func labelCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("label HOST ... NAME=VALUE|NAME- ...", "Set or remove the labels by which runs select hosts", 2, math.MaxInt, nil)
	c.Long = c.Short + fmt.Sprintf(`.

NAME- removes a label, and fails if none of the hosts has it.
A host may have %d labels. A name or value has 1 to 63 ASCII letters and digits,
with . _ - or / between them. A run that has started keeps its hosts.`, label.Limit)
	c.RunE = func(c *cobra.Command, args []string) error {
		change, err := parseLabelChange(args)
		if err != nil {
			return cli.Usage(c, err)
		}
		return a.WithGuards(c, func(api *client.Client) error {
			err := api.LabelHosts(c.Context(), change)
			return a.Tell(cli.Misread(c, err), "labelled %s", strings.Join(change.Hosts, ", "))
		})
	}
	return c
}

func parseLabelChange(args []string) (change model.LabelChange, err error) {
	var set []string
	for _, arg := range args {
		switch {
		case strings.Contains(arg, "="):
			set = append(set, arg)
		case strings.HasSuffix(arg, "-"):
			change.Remove = append(change.Remove, strings.TrimSuffix(arg, "-"))
		case len(set)+len(change.Remove) > 0:
			return change, fmt.Errorf("%.70q follows a label: name the hosts first, and then NAME=VALUE or NAME-", arg)
		default:
			change.Hosts = append(change.Hosts, arg)
		}
	}
	if len(change.Hosts) == 0 || len(change.Hosts) == len(args) {
		return change, errors.New("expected hosts and then labels, as in: n1 n2 env=staging")
	}
	change.Set, err = cli.ParseLabels(set)
	return change, err
}
