package runs

import (
	"context"
	"encoding/json"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// LinesOfWhy is the number of transcript lines shown with a reason.
const LinesOfWhy = 5

// WhyTable explains why an upgrade is not progressing.
func WhyTable(w io.Writer, raw json.RawMessage) error {
	profile, err := table.Decode[struct{ Params client.Upgrade }](raw)
	if err != nil {
		return err
	}
	ViewOf(profile.Params).WriteWhy(w)
	return nil
}

// explainRun shows WhyTable. For a run on hosts it begins with the reasons why patching needs a person.
func explainRun(a *cli.App) runAction {
	return func(c *cobra.Command, api *client.Client, _ model.Run) error {
		u, err := api.Upgrade(c.Context(), false)
		if err != nil {
			return err
		}
		var patching *model.Patching
		if u.Hosts != nil {
			if patching, err = Patching(c.Context(), api); err != nil {
				a.Tell(nil, "it is unknown whether patching needs you: %v", err)
			}
		}
		if patching == nil || len(patching.Calls) == 0 && u.Status != "failed" {
			return a.Show(c, u.Raw, WhyTable)
		}
		profile, err := table.Decode[model.Profile](u.Raw)
		if err != nil {
			return err
		}
		profile.Params["calls"] = patching.Calls
		return cli.ShowValue(a, c, profile, func(w io.Writer, _ json.RawMessage) error {
			table.Page(w)
			WriteNeeded(w, *patching)
			return WhyTable(w, u.Raw)
		})
	}
}

// tellCalls says why patching needs a person, if `run why` has no single run to explain.
func tellCalls(ctx context.Context, a *cli.App, api *client.Client) {
	patching, err := Patching(ctx, api)
	if err != nil {
		a.Tell(nil, "it is unknown whether patching needs you: %v", err)
	}
	if patching == nil {
		return
	}
	for _, call := range patching.Calls {
		a.Tell(nil, "patching needs you: %s", call.Text)
	}
}

func (v upgradeView) WriteWhy(w io.Writer) {
	u := v.run
	obstacle(w, u.WaitingFor)
	table.Row(w, "status", client.Standing(u.Status, u.Outcome, u.AskedBy))
	if u.OfService() {
		table.Row(w, "service", u.Service)
	}
	table.Optional(w, "outcome", Outcome(u.Outcome, u.AskedBy))
	table.Said(w, "doing", currentActivity(u))
	if u.WaitingFor == nil {
		table.Row(w, "waiting for", "nothing: "+titleOf(u)+" has ended")
	} else {
		table.Said(w, "waiting for", Awaited(u.WaitingFor))
		if u.WaitingFor.Since != "" {
			table.Row(w, "since", RelativeTime(u.WaitingFor.Since))
		}
		if u.WaitingFor.Until != "" {
			table.Said(w, "until", RelativeTime(u.WaitingFor.Until)+"; then "+u.WaitingFor.Then)
		}
		table.Said(w, "you can", u.WaitingFor.Choices...)
	}
	table.Said(w, "ended", u.FinalState)
	table.Said(w, "issue", u.Issues...)
	table.Said(w, "last", u.Transcript[max(0, len(u.Transcript)-LinesOfWhy):]...)
}

// RelativeTime formats a time with its distance from now.
func RelativeTime(text string) string {
	t := timetext.Stored(text)
	if t.IsZero() {
		return text
	}
	if d := time.Until(t).Round(time.Second); d > 0 {
		return text + " (in " + d.String() + ")"
	}
	return text + " (" + time.Since(t).Round(time.Second).String() + " ago)"
}
