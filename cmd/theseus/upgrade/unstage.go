package upgrade

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
)

func unstageCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("unstage", "Delete the staged package; a running upgrade stops after the current step", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			api, ahead, err := run.ConfirmUnstage(a, c, api)
			if err != nil {
				return err
			}
			came, err := api.Unstage(c.Context())
			switch {
			case came.Pending && ahead != "":
				return a.Tell(err, "stopping: %s; then the upgrade is deleted", ahead)
			case came.Pending:
				return a.Tell(err, "stopping: the current step ends first, then the upgrade is deleted; every member stays on the version that it runs")
			case came.Completed != "":
				return a.Tell(err, "completed %s and unstaged it: it cannot be rolled back any more", came.Completed)
			case ahead != "":
				return a.Tell(err, "unstaged; %s", ahead)
			}
			return a.Tell(err, "unstaged")
		})
	})
	c.Aliases = []string{"remove"} // Digital Rebar's name
	c.Long = c.Short + ".\n\nIf the upgrade has finished, unstaging completes it first, so it can no longer be\nrolled back. On a terminal the command asks for confirmation in that case.\n" +
		"It refuses if the completion would run a service's contract migration or finalize\ncommand: use complete for that." + nameHelp
	return c
}
