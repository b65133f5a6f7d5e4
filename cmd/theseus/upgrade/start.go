package upgrade

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
)

// These tell how an upgrade stands if --max-wait passes before it is followed.
const (
	notStarted   = "this command has not started the upgrade: repeat it"
	maybeStarted = "the run may have been started: " + cli.SeeStatus
)

func cancelCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("cancel", "Cancel a scheduled start, or a rollback that is still undoing data migrations", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			return a.Tell(api.Cancel(c.Context()), "canceled")
		})
	})
}

func startCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("start", "Start the staged upgrade, or retry a failed one", 0, 0, nil)
	c.Long = c.Short + `.

With --at the upgrade starts at that time, whichever member leads then. With --window
members are upgraded only while the window is open. When it closes, the current member
is finished, and the next one waits until it opens again. Use status to see
the schedule, and cancel to remove it.`
	options, wait := run.StartFlags(c.Flags()), cli.MaxWait(c.Flags())
	c.RunE = func(c *cobra.Command, _ []string) error {
		o, err := options(c)
		if err != nil {
			return err
		}
		return wait(c, func() error {
			return a.With(c, func(api *client.Client) error { return start(a, c, api, o) })
		})
	}
	return c
}

func start(a *cli.App, c *cobra.Command, api *client.Client, o client.RunOptions) error {
	u, err := api.Start(c.Context(), o)
	if err != nil {
		return cli.GaveUp(c.Context(), cli.Misread(c, err), maybeStarted)
	}
	return a.ShowChanged(c, u.Raw, run.StatusTable)
}
