package upgrade

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
)

func unstageCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("unstage", "Delete the staged package; a running upgrade stops after the current step", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			api, err := confirmUnstage(a, c, api)
			if err != nil {
				return err
			}
			came, err := api.Unstage(c.Context())
			switch {
			case came.Pending:
				return a.Tell(err, "stopping: the current step ends first, then the upgrade is deleted; every member stays on the version that it runs. Stage the package again to upgrade the others")
			case came.Completed != "":
				return a.Tell(err, "completed %s and unstaged it: it cannot be rolled back any more", came.Completed)
			}
			return a.Tell(err, "unstaged")
		})
	})
	c.Aliases = []string{"remove"} // as Digital Rebar's clients say
	c.Long = c.Short + ".\n\nIf the upgrade has finished, unstaging completes it first, so it can no longer be\nrolled back. On a terminal the command asks for confirmation in that case."
	return c
}

// confirmUnstage asks a person at a terminal before unstage makes an upgrade permanent: in
// every other state it means "discard". It returns a client for the upgrade that was seen.
func confirmUnstage(a *cli.App, c *cobra.Command, api *client.Client) (*client.Client, error) {
	if !a.InTerminal {
		return api, nil
	}
	u, err := onRecord(c.Context(), api)
	if err != nil || u == nil || u.Staging != "" {
		return api, err
	}
	api = api.ForUpgrade(u.Archive)
	if u.Status != "finished" || u.Completed {
		return api, nil
	}
	yes, err := a.AskYes(c.Context(), fmt.Sprintf("Every member runs %s. Unstaging makes that permanent, as `theseus system upgrade complete` does; `theseus system upgrade rollback` returns to %s. Make %[1]s permanent?", u.To, u.From))
	if err == nil && !yes {
		err = errors.New("not unstaged, as you answered: nothing was changed")
	}
	return api, err
}
