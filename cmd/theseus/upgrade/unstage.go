package upgrade

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
)

func unstageCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("unstage", "Unstage the archive; an upgrade in progress ends after the current step", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			came, err := api.Unstage(c.Context())
			switch {
			case came.Pending:
				return a.Tell(err, "stopping: the current step ends first, then the upgrade is deleted; every member stays on the version that it runs. Stage the archive again to upgrade the others")
			case came.Completed != "":
				return a.Tell(err, "completed %s and unstaged it: it cannot be rolled back any more", came.Completed)
			}
			return a.Tell(err, "unstaged")
		})
	})
	c.Aliases = []string{"remove"} // as Digital Rebar's clients say
	c.Long = c.Short + ".\n\nAn upgrade that has finished and is not completed is completed first: it cannot be\nrolled back any more."
	return c
}
