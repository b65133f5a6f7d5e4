package upgrade

import (
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
)

func rollbackCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("rollback", "Roll back all members to the previous version", 0, 0, nil)
	c.Long = c.Short + `.

Until an upgrade is completed each member keeps its previous binary, with its
capabilities. The members are reverted to it with the same order, waves and
checks as in the upgrade. Progress is printed until the rollback ends; the exit
code is 0 when every member was reverted, 8 when one could not be.

If migrated data would stay as it is, the command warns first, and asks a terminal.

After an offline migration of a service, all instances stop, the data is copied,
and the migration's undo runs. If the service has been started since the backup,
the undo may drop writes. A terminal is then asked first; elsewhere the rollback
needs --ignore writes.

With --to, a service returns to an earlier release, also after the completion.
That changes only code, and is refused if the data may no longer fit.
"theseus system upgrade history NAME" marks the versions.` + nameHelp
	ignoring := c.Flags().StringSlice("ignore", nil, "accept a `risk`: writes (the undo may drop them), "+
		"backup (it runs even without a copy), or data (you have restored it, so no undo runs); with --to: data, or the name of a soft finding")
	cli.OwnVariable(c.Flags().Lookup("ignore"))
	wait := cli.MaxWait(c.Flags())
	var version string
	cli.TextVar(c.Flags(), &version, "to", "return a service to this earlier `VERSION`")
	cli.OwnVariable(c.Flags().Lookup("to"))
	options := run.ReturnFlags(c.Flags())
	c.RunE = func(c *cobra.Command, args []string) error {
		if version != "" && len(args) == 0 {
			return cli.Usage(c, errors.New("--to needs the name of the service's package, as in: rollback shop --to 1.4.1"))
		}
		if version != "" {
			o, err := options(c)
			if err != nil {
				return err
			}
			o.Ignore = *ignoring
			return wait(c, func() error { return returnService(a, c, args[0], version, o) })
		}
		err := cli.Without(c, "without --to: a rollback keeps the options of its upgrade", run.ReturnFlagNames()...)
		if err != nil {
			return err
		}
		var ignore []string
		if c.Flags().Changed("ignore") {
			if ignore, err = model.ParseRollbackIgnore(strings.Join(*ignoring, ",")); err != nil {
				return cli.Usage(c, err)
			}
		}
		return wait(c, func() error {
			return a.With(c, func(api *client.Client) error {
				before, err := api.Upgrade(c.Context(), true)
				if err != nil && !cli.Answered("", http.StatusNotFound)(err) { // after a 404, the rollback's own refusal explains more
					return err
				}
				api = api.Pinned(before)
				accepted, err := confirmRollback(a, c, before, ignore)
				if err != nil {
					return err
				}
				asker := api
				if a.InTerminal { // also without a question: a migration may begin before the request arrives
					asker = run.Confirming(api, before, confirm.Rollback)
				}
				if _, err := asker.RollbackIgnoring(c.Context(), accepted...); err != nil {
					return err
				}
				return followRollback(a, c, api, before.Transcript)
			})
		})
	}
	return c
}

// returnService starts a return to an earlier release, and follows it.
func returnService(a *cli.App, c *cobra.Command, name, version string, o client.RunOptions) error {
	return a.With(c, func(api *client.Client) error {
		u, err := api.ReturnService(c.Context(), name, version, o)
		switch {
		case err != nil:
			return cli.GaveUp(c.Context(), err, "the return may have been started: see theseus run list")
		case u.ID == "":
			return a.Tell(nil, "the hosts run %s already: nothing was changed", version)
		case u.RollBack != "": // the open upgrade has come from that version
			return followRollback(a, c, api.ForUpgrade(u.Archive), u.Transcript)
		case u.Status == "finished":
			a.Tell(nil, "the return to %s has finished already", version)
			return run.FollowRequested(a, c, api.ForUpgrade(u.Archive).ForRun(u.ID), u)
		}
		return run.FollowStarted(a, c, api, u)
	})
}

// confirmRollback asks a terminal about the migrated data that would stay, and about the risks of an undo that the flag
// does not name. It returns all risks that are accepted. Without a terminal the server refuses a request with open risks.
func confirmRollback(a *cli.App, c *cobra.Command, u client.Upgrade, ignore []string) ([]string, error) {
	if slices.Contains(ignore, model.IgnoreData) || u.RollBack == model.BackAsked {
		return ignore, nil
	}
	dataStays := u.RollbackWarning != "" && confirm.Set(u.Confirm).Get(confirm.Rollback, u.ID) != "" // or it is refused
	if dataStays {
		a.Tell(nil, "warning: %s", u.RollbackWarning)
	}
	open := lists.Without(u.UndoRisks, func(risk string) bool { return slices.Contains(ignore, risk) })
	risky := dataStays || len(open) > 0
	if !risky || !a.InTerminal {
		return ignore, nil
	}
	question := "Roll " + u.Service + " back now?"
	if len(open) > 0 {
		a.Tell(nil, "warning: %s", u.UndoWarning)
		question = "Stop " + u.Service + " and roll it back now?"
	}
	yes, err := a.AskYes(c.Context(), question)
	if err == nil && !yes {
		err = &Declined{"nothing was changed"}
	}
	return append(ignore, open...), err
}

// followRollback follows a rollback, skipping the transcript lines in before. A run that a failure has rolled back
// meanwhile counts as success here.
func followRollback(a *cli.App, c *cobra.Command, api *client.Client, before []string) error {
	last, err := run.Follow(a, c, api, before)
	if failed, ok := errors.AsType[*run.Failed](err); ok && failed.WentBack() {
		return a.Tell(nil, "%s", last.FinalState)
	}
	return err
}
