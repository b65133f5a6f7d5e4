package hosts

import (
	"slices"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/internal/runs"
	"github.com/theseusd/theseus/model"
)

// RunUndoCommand returns `theseus run undo`.
func RunUndoCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("undo [ID]", "Take a patch back on the hosts that it has reached, and withhold its suspects", 0, 1, nil)
	c.Long = c.Short + `.

Without an ID it takes the only open patch, or else the last one. It ends that run, and also works
where a service is down. If no fault and no theseus host withhold points to a suspect, all
updates of the patch are withheld. The hosts must have been enabled with --undo before the patch.
On a terminal the command shows the plan, and asks for confirmation.`
	f := c.Flags()
	installs, options, wait := installFlags(f), hostRunFlags(f), cli.MaxWait(f)
	dryRun := f.Bool("dry-run", false, "show the plan, and change nothing")
	yes := f.Bool("yes", false, "start without showing the plan or asking for confirmation")
	c.RunE = func(c *cobra.Command, args []string) error {
		o, err := options(c)
		if err != nil {
			return err
		}
		undo := func(api *client.Client) error {
			all, err := api.Runs(c.Context(), true)
			if err != nil {
				return cli.TooNew(err, "`theseus run undo`")
			}
			if len(args) == 0 {
				all = slices.DeleteFunc(all, func(r model.Run) bool { return r.Kind != "patch" })
			}
			patch, err := runs.Pick(c, all, args, true)
			if err != nil {
				return err
			}
			order := installs()
			order.Undo, order.UndoOf = true, patch.ID
			return hostRun{a, c, api, order, o}.run(nil, *dryRun, *yes || !a.InTerminal)
		}
		return wait(c, func() error { return a.With(c, undo) })
	}
	return c
}
