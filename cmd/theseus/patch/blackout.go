package patch

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// This file has the commands for blackouts, which keep turns from beginning.

const hostsShown = 6

// BlackoutCommand returns `theseus blackout`.
func BlackoutCommand(a *cli.App) *cobra.Command {
	list := cli.Leaf("list", "List the blackouts", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.Read(c, table.Of(writeBlackouts), "blackouts")
	})
	remove := cli.Leaf("remove NAME", "End a blackout now, or cancel it", 1, 1, func(c *cobra.Command, args []string) error {
		return a.WithGuards(c, func(api *client.Client) error {
			return a.Tell(api.RemoveBlackout(c.Context(), args[0]), "removed the blackout %s", args[0])
		})
	})
	return cli.Group("blackout", "Keep hosts unchanged for a time", named(setBlackoutCommand(a)), list, named(remove))
}

// named makes a command refuse a NAME that would lead to another route.
func named(c *cobra.Command) *cobra.Command {
	run := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if args[0] == "" || strings.ContainsAny(args[0], "/.") {
			return cli.Usage(c, fmt.Errorf("%.70q cannot be a NAME: use 1 to 63 ASCII letters, digits, - and _", args[0]))
		}
		return run(c, args)
	}
	return c
}

func setBlackoutCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("set NAME --until DATE", "Add a blackout, or replace it", 1, 1, nil)
	c.Long = c.Short + `.

No turn begins on its hosts, also in runs that are open; they wait, and go on afterwards. An open
turn, a bake, an undo, a rollback and a maintenance go on, and so does an upgrade after its first turn.

A DATE is 2027-12-20, "2027-12-20 18:00", either with a zone such as Europe/Berlin, or a time from
now such as 3d. One zone applies to both dates; the default is this machine's. A date without a time
includes that whole day.`
	var b model.Blackout
	f := c.Flags()
	cli.TextVar(f, &b.From, "from", "the `DATE` of its beginning (default: now)")
	cli.TextVar(f, &b.Until, "until", "the `DATE` of its end")
	cli.SelectorVar(f, &b.On, "on", "only the `HOSTS` with these labels or names, such as env=production")
	f.StringVar(&b.Reason, "reason", "", "why, for the status and the audit trail")
	c.RunE = func(c *cobra.Command, args []string) error {
		b.Name = args[0]
		zone, err := resolveDates(&b, time.Now())
		if err != nil {
			return cli.Usage(c, err)
		}
		return a.WithGuards(c, func(api *client.Client) error {
			before, err := api.Blackouts(c.Context())
			if err != nil {
				return err
			}
			set, err := api.SetBlackout(c.Context(), b)
			shown := func(stamp string) string { return timetext.Stored(stamp).In(zone).Format("Mon 2006-01-02 15:04 MST") }
			for _, old := range before {
				if err == nil && old.Name == b.Name && old.State != model.BlackoutEnded && old.Blackout != set.Blackout {
					a.Tell(nil, "replaced the %s blackout on %s from %s until %s", old.State, describeOn(old.On, old.Hosts), shown(old.From), shown(old.Until))
				}
			}
			if err != nil {
				return cli.Misread(c, err)
			}
			a.Tell(nil, "the blackout %s holds %s from %s until %s", b.Name, natural.List(set.Hosts, hostsShown), shown(set.From), shown(set.Until))
			for _, note := range set.Notes {
				a.Tell(nil, "%s", note)
			}
			return nil
		})
	}
	return c
}

// resolveDates gives the dates of a blackout their offsets, since the members may be in another zone. It returns the zone of the end.
func resolveDates(b *model.Blackout, now time.Time) (*time.Location, error) {
	if b.Until == "" {
		return nil, errors.New("--until DATE is missing")
	}
	from, until, err := timetext.Dates(b.From, b.Until, time.Local, now)
	if err != nil {
		return nil, fmt.Errorf("--%w", err)
	}
	if b.From != "" {
		b.From = from.Format(time.RFC3339)
	}
	b.Until = until.Format(time.RFC3339)
	return until.Location(), nil
}

func writeBlackouts(w io.Writer, all []model.BlackoutStatus) {
	table.Row(w, "NAME", "STATE", "FROM", "UNTIL", "ON", "BY", "REASON")
	for _, b := range all {
		table.Row(w, b.Name, string(b.State), b.From, b.Until, describeOn(b.On, b.Hosts), b.By, b.Reason)
	}
}

func describeOn(selector string, hosts []string) string {
	if selector == "" {
		return "all hosts"
	}
	return selector + " (" + model.Counted(len(hosts), "host") + ")"
}
