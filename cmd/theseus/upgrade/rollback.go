package upgrade

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/internal/runs"
	"github.com/theseusd/theseus/model"
)

func rollbackCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("rollback", "Roll back all members to the previous version", 0, 0, nil)
	c.Long = c.Short + `.

Until an upgrade is completed each member keeps its previous binary, with its
capabilities. The members are reverted to it with the same order, waves and
checks as in the upgrade. Progress is printed until the rollback ends; the exit
code is 0 when every member was reverted, 8 when one could not be.

After an offline migration of a service, all instances stop and its undo runs.
That may drop writes, so a terminal is asked first.`
	ignore := c.Flags().String("ignore", "", "`data`: skip the undo, because you have restored the service's data by hand")
	cli.OwnVariable(c.Flags().Lookup("ignore"))
	wait := cli.MaxWait(c.Flags())
	c.RunE = func(c *cobra.Command, _ []string) error {
		if c.Flags().Changed("ignore") && *ignore != model.IgnoreData {
			return cli.Usage(c, fmt.Errorf("a rollback cannot ignore %q: use --ignore %s, or leave it out", *ignore, model.IgnoreData))
		}
		return wait(c, func() error {
			return a.With(c, func(api *client.Client) error {
				before, err := api.Upgrade(c.Context(), true)
				if err != nil && !cli.Answered("", http.StatusNotFound)(err) { // after a 404, the rollback's own refusal explains more
					return err
				}
				api = api.ForUpgrade(before.Archive)
				ask := api.RollbackRestored
				if *ignore == "" {
					ask = api.Rollback
					if err := confirmUndo(a, c, before); err != nil {
						return err
					}
				}
				if _, err := ask(c.Context()); err != nil {
					return err
				}
				return followRollback(a, c, api, before.Transcript)
			})
		})
	}
	return c
}

// confirmUndo says which writes a rollback may drop, and asks a terminal whether to go on.
func confirmUndo(a *cli.App, c *cobra.Command, u client.Upgrade) error {
	if u.UndoWarning == "" || u.RollBack == model.BackAsked {
		return nil
	}
	a.Tell(nil, "warning: %s", u.UndoWarning)
	if !a.InTerminal {
		return nil
	}
	yes, err := a.AskYes(c.Context(), "Stop "+u.Service+" and roll it back now?")
	if err == nil && !yes {
		return &Declined{"nothing was changed"}
	}
	return err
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
