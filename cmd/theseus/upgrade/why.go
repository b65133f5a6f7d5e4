package upgrade

import (
	"encoding/json"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/timetext"
)

func whyCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("why", "Explain what the upgrade is waiting for, and list your options", 0, 0, nil)
	c.RunE = func(c *cobra.Command, _ []string) error {
		return showNoUpgrade(a, c, a.Read(c, whyTable, "system/upgrade/status"))
	}
	return c
}

// linesOfWhy is the number of transcript lines shown with a reason.
const linesOfWhy = 5

// whyTable explains why an upgrade is not progressing.
func whyTable(w io.Writer, raw json.RawMessage) error {
	profile, err := table.Decode[struct{ Params client.Upgrade }](raw)
	if err != nil {
		return err
	}
	u := profile.Params
	if u.Hosts != nil {
		hostRunWhy(w, u)
		return nil
	}
	obstacle(w, u.WaitingFor)
	table.Row(w, "status", client.Standing(u.Status, u.Outcome, u.AskedBy))
	if u.OfService() {
		table.Row(w, "service", u.Service)
	}
	table.Optional(w, "outcome", outcome(u.Outcome, u.AskedBy))
	table.Said(w, "doing", currentActivity(u))
	if u.WaitingFor == nil {
		table.Row(w, "waiting for", "nothing: "+titleOf(u)+" has ended")
	} else {
		table.Said(w, "waiting for", awaited(u.WaitingFor))
		if u.WaitingFor.Since != "" {
			table.Row(w, "since", relativeTime(u.WaitingFor.Since))
		}
		if u.WaitingFor.Until != "" {
			table.Said(w, "until", relativeTime(u.WaitingFor.Until)+"; then "+u.WaitingFor.Then)
		}
		table.Said(w, "you can", u.WaitingFor.Choices...)
	}
	table.Said(w, "ended", u.FinalState)
	table.Said(w, "issue", u.Issues...)
	table.Said(w, "last", u.Transcript[max(0, len(u.Transcript)-linesOfWhy):]...)
	return nil
}

// relativeTime formats a time with its distance from now.
func relativeTime(text string) string {
	t := timetext.Stored(text)
	if t.IsZero() {
		return text
	}
	if d := time.Until(t).Round(time.Second); d > 0 {
		return text + " (in " + d.String() + ")"
	}
	return text + " (" + time.Since(t).Round(time.Second).String() + " ago)"
}
