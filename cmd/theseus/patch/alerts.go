package patch

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
)

// AlertsCommand returns `theseus alerts`.
func AlertsCommand(a *cli.App) *cobra.Command {
	list := cli.Leaf("list", "List the sources of alerts, and what fires", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.Read(c, table.Of(writeSources), "alerts")
	})
	remove := cli.Leaf("remove NAME", "Remove a source of alerts", 1, 1, func(c *cobra.Command, args []string) error {
		return a.WithGuards(c, func(api *client.Client) error {
			return a.Tell(api.RemoveAlertSource(c.Context(), args[0]), "removed the alerts %s", args[0])
		})
	})
	return cli.Group("alerts", "Keep hosts unchanged while Prometheus has alerts",
		named(setAlertsCommand(a)), list, named(testAlertsCommand(a)), named(remove))
}

func setAlertsCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("set NAME --query PROMQL", "Add a source of alerts, or replace it", 1, 1, nil)
	c.Long = c.Short + `.

No turn begins on its hosts while the query returns a series, or can match none of Prometheus's
rules, or Prometheus does not answer. On a first host that also stops the bake. Alerts whose names
begin with Theseus do not count.

The URL and the header may hold secrets, so they are read from files and never shown.`
	var q model.AlertSourceRequest
	var urlFile, caFile, headerFile string
	f := c.Flags()
	cli.TextVar(f, &q.Query, "query", "a query in `PROMQL`, such as 'ALERTS{alertstate=\"firing\",severity=\"critical\"}'")
	cli.TextVar(f, &urlFile, "url-file", "`FILE` whose first line is the URL of Prometheus; - is stdin (default: keep the URL, its CA and its header)")
	cli.TextVar(f, &caFile, "ca-file", "`FILE` with the CA of Prometheus's certificate, in PEM (default: the CAs that the members trust)")
	cli.TextVar(f, &headerFile, "header-file", "`FILE` with an HTTP header on each line, such as X-Scope-OrgID: TENANT for Mimir")
	cli.OwnVariable(f.Lookup("header-file"))
	cli.OwnVariable(f.Lookup("url-file")) // that of `notify set` names another secret
	cli.OwnVariable(f.Lookup("ca-file"))
	cli.SelectorVar(f, &q.On, "on", "only the `HOSTS` with these labels or names, such as env=staging")
	c.RunE = func(c *cobra.Command, args []string) (err error) {
		q.Name = args[0]
		if q.Query == "" {
			return cli.Usage(c, errors.New("--query PROMQL is missing"))
		}
		if q.AlertServer, err = readServer(a, urlFile, caFile); err != nil {
			return err
		}
		if q.Header, err = readHeader(headerFile); err != nil {
			return err
		}
		return a.WithGuards(c, func(api *client.Client) error {
			s, err := api.SetAlertSource(c.Context(), q)
			if err != nil {
				return cli.Misread(c, err)
			}
			hosts := natural.List(s.Hosts, hostsShown)
			if s.Error != "" {
				return a.Tell(nil, "warning: the alerts %s are set, and hold %s while they are unknown: %s", s.Name, hosts, s.Error)
			}
			if s.Warning != "" {
				a.Tell(nil, "warning: %s", s.Warning)
			}
			return a.Tell(nil, "the alerts %s from %s can hold %s; firing now: %d", s.Name, s.Place, hosts, len(s.Firing))
		})
	}
	return c
}

func readServer(a *cli.App, urlFile, caFile string) (s model.AlertServer, err error) {
	if urlFile != "" {
		if s.URL, err = a.FirstLine(urlFile); err != nil {
			return s, fmt.Errorf("read the URL: %w", err)
		}
	}
	if caFile == "" {
		return s, nil
	}
	ca, err := textfile.ReadArmored(caFile)
	if err != nil {
		return s, fmt.Errorf("read the CA: %w", err)
	}
	if len(ca) == 0 {
		return s, fmt.Errorf("read the CA: %s is empty", caFile)
	}
	s.CA = string(ca)
	return s, nil
}

func readHeader(file string) (string, error) {
	if file == "" {
		return "", nil
	}
	if _, err := os.Stat(file); err != nil && strings.Contains(file, ":") { // the error of a read would print it
		return "", errors.New("--header-file looks like the header itself: put it into a file, and name that file")
	}
	text, err := textfile.ReadArmored(file)
	if err != nil {
		return "", fmt.Errorf("read the header: %w", err)
	}
	header := strings.TrimSpace(string(text))
	if header == "" {
		return "", fmt.Errorf("read the header: %s is empty", file)
	}
	return header, nil
}

func testAlertsCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("test NAME", "Ask Prometheus from every member that can become leader", 1, 1, nil)
	c.Long = c.Short + ".\n\nIt exits with 1 if a member gets no answer, or the query can match no alert."
	c.RunE = func(c *cobra.Command, args []string) error {
		return a.With(c, func(api *client.Client) error {
			all, err := api.TestAlertSource(c.Context(), args[0])
			if err != nil {
				return err
			}
			if err := cli.ShowValue(a, c, all, table.Of(writeTests)); err != nil {
				return err
			}
			if slices.ContainsFunc(all, func(one model.AlertTest) bool { return one.Error != "" }) {
				return errors.New("the alerts are unknown to a member: repair Prometheus, or correct the URL or the query with `theseus alerts set`")
			}
			return nil
		})
	}
	return c
}

func describeAnswer(w io.Writer, firing []model.Alert, failure string) (lines []string) {
	const shown = 5
	switch {
	case failure != "":
		return []string{"unknown: " + failure}
	case len(firing) == 0:
		return []string{"nothing fires"}
	}
	for _, one := range firing {
		lines = append(lines, "firing, seen since "+table.Seconds(one.Since)+": "+one.Series)
	}
	return table.First(w, lines, shown)
}

func writeSources(w io.Writer, all []model.AlertSourceStatus) {
	table.Page(w)
	if len(all) == 0 {
		table.Said(w, "sources", "none")
	}
	for _, s := range all {
		lines := []string{s.Query, "from " + cmp.Or(s.Place, "no URL") + ", on " + describeOn(s.On, s.Hosts) + ", set by " + s.By}
		table.Said(w, s.Name, append(lines, describeAnswer(w, s.Firing, s.Error)...)...)
	}
}

func writeTests(w io.Writer, all []model.AlertTest) {
	table.Page(w)
	for _, one := range all {
		lines := describeAnswer(w, one.Firing, one.Error)
		if one.Warning != "" {
			lines = append(lines, "warning: "+one.Warning)
		}
		table.Said(w, one.Member, lines...)
	}
}
