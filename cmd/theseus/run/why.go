package run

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
	"github.com/theseusd/theseus/upgrader/report/view"
)

// linesOfWhy is the number of transcript lines shown with a wait that has no typed cause.
const linesOfWhy = 3

// WhyTable explains why a run is not progressing. The profile may have the calls of model.Patching as a further param.
func WhyTable(w io.Writer, raw json.RawMessage) error {
	r, err := view.Decode(raw)
	if err != nil {
		return err
	}
	more, err := table.Decode[struct {
		Params struct{ Calls []model.OperatorCall }
	}](raw)
	if err != nil {
		return err
	}
	screenOf(r, more.Params.Calls...).write(w)
	if !r.Ended() && len(r.AllCauses()) == 0 {
		lines := r.ShownLines(len(r.Transcript))
		table.Brief(w, "last", lines[max(0, len(lines)-linesOfWhy):]...)
	}
	return nil
}

// explainRun shows WhyTable. For a run on hosts it adds the reasons why patching needs a person.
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
		return cli.ShowValue(a, c, profile, WhyTable)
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

// RelativeTime formats a time with its distance from now.
func RelativeTime(text string) string {
	t := timetext.Stored(text)
	if t.IsZero() {
		return text
	}
	text = table.Seconds(text)
	if d := time.Until(t).Round(time.Second); d > 0 {
		return text + " (in " + d.String() + ")"
	}
	return text + " (" + time.Since(t).Round(time.Second).String() + " ago)"
}
