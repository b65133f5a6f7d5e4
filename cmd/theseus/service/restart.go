package service

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
)

// restartCommand returns `theseus service restart`. It takes the options of an upgrade, and is followed like one.
func restartCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("restart NAME", "Restart a service on one host at a time, its leader last", 1, 1, nil)
	c.Long = c.Short + `.

Each host goes through the steps of an upgrade with its current files: check, drain, hand-over,
restart, probation. The first failure stops it. There is no soak unless --soak asks for one.
theseus run shows, pauses, resumes and stops it.`
	flags, wait := run.Flags(c.Flags()), cli.MaxWait(c.Flags())
	for _, ofMigrations := range []string{"mode", "stall", "throttle"} {
		c.Flags().Lookup(ofMigrations).Hidden = true
	}
	c.Flags().Lookup("soak").Usage, c.Flags().Lookup("soak").DefValue = "how long to watch the service's health at the end", "0s"
	c.RunE = func(c *cobra.Command, args []string) error {
		o, err := flags(c)
		if err != nil {
			return err
		}
		return wait(c, func() error {
			return a.With(c, func(api *client.Client) error {
				u, err := api.RestartService(c.Context(), args[0], o)
				if err != nil {
					return cli.GaveUp(c.Context(), cli.Misread(c, err),
						"the run may have been started: see theseus run list")
				}
				return run.FollowStarted(a, c, api, u)
			})
		})
	}
	return c
}
