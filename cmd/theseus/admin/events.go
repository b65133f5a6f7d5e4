package admin

import (
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

// EventsCommand returns `theseus events`.
func EventsCommand(a *cli.App) *cobra.Command {
	return cli.Group("events", "Watch changes to profiles, members, jobs, users and the upgrade", watchCommand(a))
}

// outageTimeout is how long to keep trying while no member responds.
const outageTimeout = 5 * time.Minute

func watchCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("watch [FILTER]", "Print events as they happen, until you interrupt it", 0, 1, nil)
	c.Long = c.Short + `.

A FILTER is TYPE.ACTION.KEY, each part * or a comma-separated list, such as profiles.update.*
or *.*.rackn-system-upgrade-tracking. As JSON each event is one line. If the member restarts,
the stream resumes on another member after the last event.`
	after := c.Flags().String("after", "", "start after this event ID or log index (default: now)")
	c.RunE = func(c *cobra.Command, args []string) error {
		format, err := a.Format(c)
		if err != nil {
			return err
		}
		w := client.Watcher{After: *after, Silence: outageTimeout, Lost: func(err error) { a.Tell(nil, "no answer, retrying: %v", err) },
			See: func(e client.Event) (bool, error) { return false, writeEvent(a.Stdout, format, e) }}
		if len(args) > 0 {
			w.Filter = args[0]
		}
		return a.With(c, func(api *client.Client) error {
			w.Client = api
			return cli.Misread(c, w.Run(c.Context()))
		})
	}
	return c
}

func writeEvent(out io.Writer, format string, e client.Event) error {
	switch format {
	case "json":
		_, err := fmt.Fprintf(out, "%s\n", e.Raw)
		return err
	case "yaml":
		_, err := fmt.Fprintln(out, "---")
		return errors.Join(err, table.Write(out, e.Raw, format, 0, nil))
	}
	w := tabwriter.NewWriter(out, 24, 0, 2, ' ', 0)
	table.Row(w, table.Seconds(e.Time), e.Type+" "+e.Action, e.Key, e.Principal, line(e))
	return w.Flush()
}

// line returns an event's text, if any.
func line(e client.Event) string {
	if e.Type != "transcript" && e.Type != model.EventReset {
		return ""
	}
	object, err := table.Decode[struct{ Text, Reason string }](e.Object)
	if err != nil {
		return ""
	}
	if e.Type == model.EventReset {
		return object.Reason
	}
	return object.Text
}
