package patch

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/report/view"
)

func updatesCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("updates [PACKAGE]", "Show where each pending update is, what it waits for, and when it arrives", 0, 1, nil)
	c.Long = c.Short + `.
An update is a source package in one version. Those that wait for the same reason share an entry, which names
a few of them. With PACKAGE, a binary or a source, or with -o wide, each has an entry of its own.`
	c.RunE = func(c *cobra.Command, args []string) error {
		var name string
		if len(args) > 0 {
			name = args[0]
			if bare, _, hasVersion := strings.Cut(name, "="); hasVersion {
				return cli.Usage(c, fmt.Errorf("give only the name, %.70q: the answer lists each version", bare))
			}
			if err := patch.CheckWithheld(model.PackageVersion{Package: name}); err != nil {
				return cli.Usage(c, err)
			}
		}
		return a.With(c, func(api *client.Client) error {
			all, err := api.HostUpdates(c.Context(), name)
			if err != nil {
				return err
			}
			return cli.ShowValue(a, c, all, func(w io.Writer, _ json.RawMessage) error {
				writeUpdates(w, all, name != "" || table.Wide(w))
				return nil
			})
		})
	}
	return c
}

// updateGroup holds the updates that wait for the same thing.
type updateGroup struct {
	model.PendingUpdate
	names    []string
	security int
	secured  []string // the packages of the security updates
	pairs    int      // of an update and a host that lacks it
}

func groupUpdates(updates []model.PendingUpdate, apart bool) (groups []updateGroup) {
	for _, u := range updates {
		if u.Arrives == "" {
			u.Run = ""
		}
		i := slices.IndexFunc(groups, func(g updateGroup) bool {
			return g.State == u.State && g.Why == u.Why && g.Run == u.Run && (g.Arrives == "") == (u.Arrives == "")
		})
		if i < 0 || apart {
			i = len(groups)
			groups = append(groups, updateGroup{PendingUpdate: u})
		}
		g := &groups[i]
		g.Hosts = slices.Compact(natural.Sorted(slices.Concat(g.Hosts, u.Hosts)))
		g.Installed = lists.Without(g.Installed, func(name string) bool { return !slices.Contains(u.Installed, name) })
		g.Arrives = min(g.Arrives, u.Arrives)
		g.pairs += len(u.Hosts)
		if u.Security {
			g.secured = slices.Compact(natural.Sorted(slices.Concat(g.secured, u.Packages)))
		}
		if name := u.Source + " " + u.Version; !slices.Contains(g.names, name) {
			g.names = append(g.names, name)
			if u.Security {
				g.security++
			}
		}
	}
	return groups
}

func writeUpdates(w io.Writer, all model.HostUpdates, apart bool) {
	const hostsShown = 6
	table.Page(w)
	for _, g := range groupUpdates(all.Updates, apart) {
		what := table.List(w, g.names, 3)
		if g.security > 0 {
			what += " (" + model.Counted(g.security, "security update") + " in " + model.Counted(len(g.secured), "package") + ")"
		}
		where := "pending on " + table.List(w, g.Hosts, hostsShown)
		if g.pairs < len(g.names)*len(g.Hosts) {
			where = "each is pending on some of " + table.List(w, g.Hosts, hostsShown)
		}
		if len(g.Installed) > 0 {
			where += "; installed on " + table.List(w, g.Installed, hostsShown)
		}
		lines := []string{what, where}
		if apart {
			lines = append(lines, "binaries for "+g.Platform+": "+strings.Join(g.Packages, ", "))
		}
		lines = append(lines, view.UpdateReason(g.JudgedUpdate))
		if g.Arrives != "" && g.Run != "" {
			lines = append(lines, "arrives with run "+target.Short(g.Run)+", at "+g.Arrives+" or later")
		} else if g.Arrives != "" {
			lines = append(lines, "arrives at "+g.Arrives+" or later")
		}
		table.Said(w, view.UpdateWord(g.JudgedUpdate), lines...)
	}
	if !apart && len(all.Updates) > 1 {
		table.Said(w, "details", "`theseus host updates PACKAGE`, or -o wide")
	}
	switch {
	case len(all.Unknown) > 0:
		table.Said(w, "unknown", "more may be pending on "+table.List(w, all.Unknown, hostsShown)+": see `theseus host list`",
			"such a host is down, is not enabled, or has yet to list its updates")
	case len(all.Updates) == 0:
		table.Said(w, "pending", "none")
	}
}
