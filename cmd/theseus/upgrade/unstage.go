package upgrade

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
)

func unstageCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("unstage", "Delete the staged package; a running upgrade stops after the current step", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			api, ahead, err := confirmUnstage(a, c, api)
			if err != nil {
				return err
			}
			came, err := api.Unstage(c.Context())
			switch {
			case came.Pending:
				return a.Tell(err, "stopping: the current step ends first, then the upgrade is deleted; every member stays on the version that it runs. For the others, stage the package again, or repeat the patch or reboot")
			case came.Completed != "":
				return a.Tell(err, "completed %s and unstaged it: it cannot be rolled back any more", came.Completed)
			case ahead != "":
				return a.Tell(err, "unstaged; %s", ahead)
			}
			return a.Tell(err, "unstaged")
		})
	})
	c.Aliases = []string{"remove"} // Digital Rebar's name
	c.Long = c.Short + ".\n\nIf the upgrade has finished, unstaging completes it first, so it can no longer be\nrolled back. On a terminal the command asks for confirmation in that case."
	return c
}

// confirmUnstage prompts on a terminal if unstaging would make an upgrade permanent, or leave members on the
// version of a failed upgrade. It returns a client bound to that upgrade, and a description of those members.
func confirmUnstage(a *cli.App, c *cobra.Command, api *client.Client) (_ *client.Client, ahead string, err error) {
	u, err := onRecord(c.Context(), api)
	if err == nil && u != nil {
		ahead = leftAhead(*u)
	}
	if !a.InTerminal {
		return api, ahead, nil // unstage reports its own errors
	}
	if err != nil || u == nil || u.Staging != "" {
		return api, "", err
	}
	api = api.ForUpgrade(u.Archive)
	question := fmt.Sprintf("Every member runs %s. Unstaging makes that permanent, as `theseus system upgrade complete` does; `theseus system upgrade rollback` returns to %s. Make %[1]s permanent?", u.To, u.From)
	if ahead != "" {
		question = "The upgrade has failed. Once it is unstaged, " + ahead + ". Unstage it?"
	} else if u.Status != "finished" || u.Completed {
		return api, "", nil
	}
	yes, err := a.AskYes(c.Context(), question)
	if err == nil && !yes {
		err = errors.New("not unstaged, as you declined: nothing was changed")
	}
	return api, ahead, err
}

// leftAhead describes the hosts that a failed service upgrade left on the new version, or returns "".
func leftAhead(u client.Upgrade) string {
	names := namesAt(u, model.StepDone)
	if u.Status != "failed" || !u.OfService() || u.Restart || names == "" {
		return ""
	}
	return fmt.Sprintf("%s %s stays on %s, and cannot be rolled back", u.Service, u.To, names)
}
