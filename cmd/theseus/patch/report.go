package patch

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/patch/hostreport"
)

const reportHelp = `

-o csv and -o html write it as a file for a spreadsheet, or as one page to print.
A DATE is in UTC: 2026-01-31, 31.1.2026, 2026-01, "Jan 2026", 30d, yesterday or "last month".`

func reportCommand(a *cli.App) *cobra.Command {
	var o client.ReportOptions
	c := cli.Leaf("report", "Report what is pending on each host and since when, and what has changed", 0, 0,
		func(c *cobra.Command, _ []string) error { return showReport(a, c, o) })
	c.Long = c.Short + "." + reportHelp
	cli.SelectorVar(c.Flags(), &o.On, "on", "only the `HOSTS` with these labels or names, such as env=staging or n1,n2")
	cli.TextVar(c.Flags(), &o.CVE, "cve", "say where the fix of this `ID` is pending, installed or in use")
	return withReportFlags(c, &o)
}

func historyCommand(a *cli.App) *cobra.Command {
	var o client.ReportOptions
	c := cli.Leaf("history NAME", "Show what has changed on a host, when, and on whose order", 1, 1, func(c *cobra.Command, args []string) error {
		o.On = args[0]
		if o.On == "" {
			return cli.Usage(c, errors.New("NAME is empty: `theseus host list` names the hosts"))
		}
		return showReport(a, c, o)
	})
	c.Long = c.Short + "." + reportHelp
	return withReportFlags(c, &o)
}

func withReportFlags(c *cobra.Command, o *client.ReportOptions) *cobra.Command {
	cli.TextVar(c.Flags(), &o.Since, "since", "only the changes from the start of this `DATE` (default: all that are kept)")
	cli.TextVar(c.Flags(), &o.Until, "until", "only the changes up to the end of this `DATE`")
	cli.OwnVariable(c.Flags().Lookup("since"))
	cli.OwnVariable(c.Flags().Lookup("until"))
	return cli.MoreFormats(c, "csv", "html")
}

func showReport(a *cli.App, c *cobra.Command, o client.ReportOptions) error {
	return a.With(c, func(api *client.Client) error {
		r, err := api.HostReport(c.Context(), o)
		if err != nil {
			return cli.Misread(c, err)
		}
		files := map[string]func(io.Writer, model.HostReport) error{"csv": hostreport.CSV, "html": hostreport.HTML}
		if write := files[a.Asked()]; write != nil {
			out := bufio.NewWriter(a.Stdout)
			if err := write(out, r); err != nil {
				return err
			}
			return out.Flush()
		}
		return cli.ShowValue(a, c, r, func(w io.Writer, _ json.RawMessage) error {
			reportTable(w, r)
			return nil
		})
	})
}

func reportTable(w io.Writer, r model.HostReport) {
	var rows [][]string
	for _, h := range r.Hosts {
		rows = append(rows, []string{h.Name, string(h.State), hostreport.Open(h), table.OrDash(hostreport.Oldest(h)),
			strconv.Itoa(len(h.Changes)), table.OrDash(hostreport.Minute(h.Recorded)), hostreport.Release(h.Distribution),
			table.OrDash(strings.Join(h.Why, "; "))})
	}
	table.Grid(w, []string{"HOST", "STATE", "PENDING", "OLDEST (DAYS)", "ENTRIES", "RECORDED SINCE", "RELEASE", "REMARKS"}, rows)
	for _, h := range r.Hosts {
		if len(h.Pending) > 0 {
			updateTable(w, h, h.Heard, "pending", h.Pending, h.Fixes)
		}
		for _, c := range h.Changes {
			title := hostreport.Describe(c)
			if c.Run != "" {
				title += " (receipt " + target.Short(c.Run) + ")"
			}
			updateTable(w, h, c.Ended, title, c.Packages, c.Fixes)
		}
	}
	table.Row(w, "")
	table.Said(w, "note", append([]string{"Changes " + hostreport.Period(r) + "."}, r.Notes...)...)
}

func updateTable(w io.Writer, h model.ReportedHost, at, title string, updates []model.DatedUpdate, all []model.Fixes) {
	table.Row(w, "")
	table.Row(w, fmt.Sprintf("%s, %s: %s", h.Name, hostreport.Minute(at), title))
	const mostListed = 5
	if len(updates) > mostListed && !table.Wide(w) {
		table.Row(w, model.Counted(len(updates), "package")+"; -o wide lists them")
		return
	}
	if len(updates) > 0 {
		table.Head(w, "PACKAGE", "FROM", "TO", "SECURITY", "FIRST SEEN", "DAYS", "CVE IDS")
	}
	for _, one := range updates {
		fixes := hostreport.FixesOf(all, one.Name)
		name, ids := one.Name, []string{natural.List(fixes.CVEs, 2)}
		if remark := hostreport.Remark(one); remark != "" {
			name += " (" + remark + ")"
		}
		if fixes.Unknown != "" {
			ids = append(ids, "unknown: "+fixes.Unknown)
		}
		table.Row(w, name, cmp.Or(one.From, "(new)"), one.To, hostreport.Security(one),
			table.OrDash(hostreport.Minute(one.FirstSeen)), table.OrDash(hostreport.Days(h, one)), table.OrDash(ids...))
	}
}
