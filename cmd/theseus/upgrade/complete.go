package upgrade

import (
	"encoding/json"
	"io"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

func completeCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("complete", "Make a finished upgrade permanent", 0, 0, nil)
	c.Long = c.Short + `.

An upgrade completes automatically at the end of its soak, once every member runs
the new version. This command completes it now: new features become available, and
it cannot be rolled back any more. A member that was left out delays completion.
Name it with --without: it is upgraded automatically as soon as it is up.

An upgrade whose data was migrated in the background waits for this command. Each
migration first checks whether any data is left to migrate, which may take a while.
If some is left, it is migrated, and the upgrade is not completed.` + nameHelp
	wait := cli.MaxWait(c.Flags())
	without := c.Flags().StringSlice("without", nil, "name or id of a member not to wait for (repeatable)")
	c.RunE = func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			return wait(c, func() error { return complete(a, c, api, *without) })
		})
	}
	return c
}

func complete(a *cli.App, c *cobra.Command, api *client.Client, without []string) error {
	if completionChecksData(c, api) && !ofService(c, api) {
		a.Tell(nil, "the migrated data is checked first, which may take a while")
	}
	var raw json.RawMessage
	if err := api.Complete(c.Context(), without, &raw); err != nil {
		return cli.GaveUp(c.Context(), err, "the upgrade may still be completed: see theseus system upgrade status")
	}
	answer, err := table.Decode[model.Profile](raw)
	if err != nil {
		return err
	}
	if len(answer.Params) == 0 {
		return showUnstaged(a, c, api, raw)
	}
	return a.ShowChanged(c, raw, run.StatusTable)
}

// showUnstaged reports the completion of an upgrade that was already unstaged, and so has no status. It names
// the version, because a package that was unstaged since then may have failed.
func showUnstaged(a *cli.App, c *cobra.Command, api *client.Client, raw json.RawMessage) error {
	noRows := func(io.Writer, json.RawMessage) error { return nil }
	if err := a.ShowChanged(c, raw, noRows); err != nil {
		return err
	}
	var info model.Info
	if _, err := api.Read(c.Context(), "info", nil, &info); err != nil {
		return a.Tell(nil, "completed, and nothing is staged; the cluster version could not be read: %v", err)
	}
	return a.Tell(nil, "completed: the cluster version is %s, and nothing is staged", info.ClusterVersion)
}

// completionChecksData reports whether completion verifies migrated data. It is false if the server does not say.
func completionChecksData(c *cobra.Command, api *client.Client) bool {
	var r model.MigrationReport
	err := api.Progress(c.Context(), &r)
	return err == nil && r.Mode == model.ModeBackground && len(r.Migrations) > 0
}

// ofService reports whether the upgrade is known to be that of a service, whose migrations have no final check.
func ofService(c *cobra.Command, api *client.Client) bool {
	u, err := api.Upgrade(c.Context(), false)
	return err == nil && u.OfService()
}
