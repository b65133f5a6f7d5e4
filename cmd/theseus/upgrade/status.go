package upgrade

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

func statusCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("status", "Show the status of the upgrade", 0, 0, nil)
	c.Long = c.Short + ".\n\nWith --follow -o json every change is printed to stdout as one line of JSON. The first line is the current state."
	follow := FollowFlags(a, c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if followed, err := follow(c); followed || err != nil {
			return err
		}
		return showNoUpgrade(a, c, a.Read(c, run.StatusTable, "system/upgrade/status"))
	}
	return c
}

// FollowFlags adds --follow, and returns a function that follows the upgrade if the flag is set.
func FollowFlags(a *cli.App, c *cobra.Command) func(c *cobra.Command) (followed bool, err error) {
	follow := c.Flags().Bool("follow", false, "show the progress of the upgrade until it ends")
	wait := cli.MaxWait(c.Flags())
	return func(c *cobra.Command) (bool, error) {
		if !*follow {
			return false, cli.Without(c, "without --follow", "max-wait")
		}
		return true, wait(c, func() error {
			return showNoUpgrade(a, c, a.With(c, func(api *client.Client) error {
				if a.Asked() == "json" {
					return run.FollowEvents(a, c, api)
				}
				return run.FollowUpgrade(a, c, api, nil)
			}))
		})
	}
}

// showNoUpgrade handles the API's 404: it reports that there is no upgrade, and shows the cluster's issues.
func showNoUpgrade(a *cli.App, c *cobra.Command, err error) error {
	var refused *model.Error
	if !errors.As(err, &refused) || refused.Code != http.StatusNotFound || refused.Key != model.TrackingProfile && refused.Model != "uploads" {
		return err
	}
	var info model.Info
	err = a.With(c, func(api *client.Client) error {
		_, err := api.Read(c.Context(), "info", nil, &info)
		return err
	})
	if err != nil {
		return err
	}
	lines := []string{"no upgrade: " + strings.Join(refused.Messages, "; ")}
	if refused.Key == model.TrackingProfile {
		lines = append(lines, "you can stage one, start it and follow it: theseus system upgrade FILE")
	}
	for _, issue := range info.Errors {
		lines = append(lines, "issue: "+issue)
	}
	if format, _ := a.Format(c); format == "json" || format == "yaml" {
		a.Tell(nil, "%s", strings.Join(lines, "; ")) // a bare null would tell the user too little
	}
	return a.Show(c, json.RawMessage("null"), func(w io.Writer, _ json.RawMessage) error {
		for _, line := range lines {
			table.Row(w, line)
		}
		return nil
	})
}

func whyCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("why", "Explain what the upgrade is waiting for, and list your options", 0, 0, nil)
	c.RunE = func(c *cobra.Command, _ []string) error {
		return showNoUpgrade(a, c, a.Read(c, run.WhyTable, "system/upgrade/status"))
	}
	return c
}
