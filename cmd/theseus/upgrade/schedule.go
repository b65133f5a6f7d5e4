package upgrade

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
)

// schedule puts the flags that say when into o; "" says nothing.
func schedule(o *client.RunOptions, at, window string, now time.Time, zone func() (string, bool)) error {
	if at != "" {
		t, err := parseAt(at, now)
		if err != nil {
			return err
		}
		o.At = &t
	}
	if window != "" {
		full, err := inZone(window, zone)
		if err != nil {
			return err
		}
		o.Window = &full
	}
	return nil
}

// parseAt reads a time; one without a zone is in that of now.
func parseAt(text string, now time.Time) (time.Time, error) {
	if t, err := time.Parse(time.RFC3339, text); err == nil {
		return t, nil
	}
	if t, err := time.ParseInLocation("2006-01-02 15:04", text, now.Location()); err == nil {
		return t, nil
	}
	clock, err := time.Parse("15:04", text)
	if err != nil {
		return now, fmt.Errorf("at %q: expected 22:00, 2026-11-21 22:00 or 2026-11-21T22:00:00+01:00", text)
	}
	today := time.Date(now.Year(), now.Month(), now.Day(), clock.Hour(), clock.Minute(), 0, 0, now.Location())
	if today.After(now) {
		return today, nil
	}
	return time.Date(now.Year(), now.Month(), now.Day()+1, clock.Hour(), clock.Minute(), 0, 0, now.Location()), nil
}

func cancelCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("cancel", "Cancel a start that was scheduled, or a rollback while it undoes data migrations", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			return a.Tell(api.Cancel(c.Context()), "canceled")
		})
	})
}
