package hosts

import (
	"cmp"
	"errors"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/internal/runs"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/model"
)

// RunApproveCommand returns `theseus run approve`.
func RunApproveCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("approve [ID]", "Approve the updates of a patch for the hosts that follow the first ones", 0, 1, nil)
	c.Long = c.Short + `.

It shows the list, and on a terminal asks for confirmation. The approval covers those versions, in
this run and the later ones of its schedule, and may be given during the bake. To refuse one update,
withhold it first. Without an ID it takes the only working patch that has first hosts.`
	var q model.ApprovalRequest
	f := c.Flags()
	f.BoolVar(&q.Now, "now", false, "also waive the rest of their bake; the window and the blackouts still apply")
	cli.OwnVariable(f.Lookup("now"))
	cli.TextVar(f, &q.Digest, "digest", "refuse unless the list still has this `DIGEST`, from --dry-run")
	dryRun := f.Bool("dry-run", false, "show the list, and approve nothing")
	yes := f.Bool("yes", false, "do not ask for confirmation")
	c.RunE = func(c *cobra.Command, args []string) error {
		return a.With(c, func(api *client.Client) error {
			list, err := readApprovalList(c, api, args)
			if err != nil {
				return cli.TooNew(err, "approvals")
			}
			if err := cli.ShowValue(a, c, list, table.Of(writeApprovalList)); err != nil || *dryRun {
				return err
			}
			what := model.Counted(len(list.Updates), "update") + " of run " + target.Short(list.Run)
			if q.Now {
				what += ", without the rest of the bake"
			}
			if a.InTerminal && !*yes {
				if agreed, err := a.AskYes(c.Context(), "Approve "+what+"?"); !agreed {
					return cmp.Or(err, errors.New("not approved, as you declined: nothing was changed"))
				}
			}
			q.Digest = cmp.Or(q.Digest, list.Digest)
			_, err = api.ApproveUpdates(c.Context(), list.Run, q)
			return a.Tell(err, "approved %s; `theseus host updates` shows when each arrives", what)
		})
	}
	return c
}

func readApprovalList(c *cobra.Command, api *client.Client, args []string) (none model.ApprovalList, err error) {
	all, err := api.Runs(c.Context(), true)
	if err != nil {
		return none, err
	}
	if len(args) == 0 {
		all = slices.DeleteFunc(all, func(r model.Run) bool { return r.Status != "working" || r.Selection[model.OptionFirst] == "" })
	}
	if len(all) == 0 {
		return none, model.Problemf(model.NotFound, "no patch with first hosts is working: see `theseus run list`")
	}
	run, err := runs.Pick(c, all, args, false)
	if err != nil {
		return none, err
	}
	return api.ApprovalList(c.Context(), run.ID)
}

func writeApprovalList(w io.Writer, list model.ApprovalList) {
	table.Row(w, "SOURCE", "VERSION", "SECURITY", "STATE", "APPROVED BY", "HOSTS")
	for _, u := range list.Updates {
		security := "not known" // not every repository says so
		if u.Security {
			security = "yes"
		}
		table.Row(w, u.Source, u.Version, security, string(u.State), cmp.Or(u.ApprovedBy, "-"), table.List(w, u.Hosts, 3))
	}
	table.Row(w, "")
	table.Row(w, "digest", list.Digest)
	table.Row(w, "effect", "after the bake, these hosts begin as soon as the run's window and the blackouts allow, which may be at once")
	table.Row(w, "details", "`theseus run show "+target.Short(list.Run)+" -o wide` has the binaries, the old versions and the CVEs")
}
