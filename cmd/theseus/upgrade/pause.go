package upgrade

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
)

func pauseCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("pause", "Pause the upgrade after the current step", 0, 0, nil)
	c.Long = c.Short + `.

The current member finishes its upgrade. No other member starts, and deadlines are
suspended. Resuming does not restart members that are already upgraded.`
	return actionCommand(a, c, (*client.Client).Pause)
}

func resumeCommand(a *cli.App) *cobra.Command {
	return actionCommand(a, cli.Leaf("resume", "Resume a paused or held upgrade", 0, 0, nil), (*client.Client).Resume)
}

// actionCommand sends an action on the upgrade and prints the resulting state.
func actionCommand(a *cli.App, c *cobra.Command, ask func(*client.Client, context.Context) (client.Upgrade, error)) *cobra.Command {
	c.RunE = func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			u, err := ask(api, c.Context())
			if err != nil {
				return err
			}
			return a.ShowChanged(c, u.Raw, run.StatusTable)
		})
	}
	return c
}
