package upgrade

import (
	"errors"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/internal/runs"
)

func rollbackCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("rollback", "Roll back all members to the previous version", 0, 0, nil)
	c.Long = c.Short + `.

Until an upgrade is completed each member keeps its previous binary, with its
capabilities. The members are reverted to it with the same order, waves and
checks as in the upgrade. Progress is printed until the rollback ends; the exit
code is 0 when every member was reverted, 8 when one could not be.`
	wait := cli.MaxWait(c.Flags())
	c.RunE = func(c *cobra.Command, _ []string) error {
		return wait(c, func() error {
			return a.With(c, func(api *client.Client) error {
				before, err := api.Upgrade(c.Context(), true)
				if err != nil && !cli.Answered("", http.StatusNotFound)(err) { // after a 404, the rollback's own refusal explains more
					return err
				}
				api = api.ForUpgrade(before.Archive)
				if _, err := api.Rollback(c.Context()); err != nil {
					return err
				}
				return followRollback(a, c, api, before.Transcript)
			})
		})
	}
	return c
}

// followRollback follows a rollback, skipping the transcript lines in before. An older server reports a requested
// rollback as a failure, which counts as success here.
func followRollback(a *cli.App, c *cobra.Command, api *client.Client, before []string) error {
	last, err := runs.Follow(a, c, api, before)
	if failed, ok := errors.AsType[*runs.Failed](err); ok && failed.WentBack() {
		return a.Tell(nil, "%s", last.FinalState)
	}
	return err
}
