package patch

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/report/view"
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
				return err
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
	run, err := run.Pick(c, all, args, false)
	if err != nil {
		return none, err
	}
	return api.ApprovalList(c.Context(), run.ID)
}

// idsInRow is the number of CVE ids that fit into a row. Longer lists follow the table.
const idsInRow = 3

// writeApprovalList shortens nothing, since a person answers for all of it.
func writeApprovalList(w io.Writer, list model.ApprovalList) {
	var rows [][]string
	for _, u := range list.Updates {
		rows = append(rows, []string{u.Source, oldVersions(u), u.Version, bakeState(u), superseded(u), fixes(u),
			restarts(u), approvalState(u), strings.Join(u.Hosts, ", ")})
	}
	table.Grid(w, []string{"SOURCE", "FROM", "TO", "BAKE", "SUPERSEDED", "CVES", "RESTARTS", "STATE", "HOSTS"}, rows)
	table.Row(w, "")
	for _, u := range list.Updates {
		if len(u.CVEs) > idsInRow {
			writeWhole(w, "CVEs", u.Source+" "+u.Version+": "+strings.Join(u.CVEs, " "))
		}
	}
	for _, u := range list.Updates {
		if u.Bake != model.Baked && u.State != model.UpdateUnapproved && u.Why != "" {
			writeWhole(w, view.UpdateWord(u.JudgedUpdate), u.Source+" "+u.Version+": "+view.UpdateReason(u.JudgedUpdate))
		}
	}
	writeWhole(w, "reboots", strings.Join(list.Reboots, ", "))
	table.Optional(w, "bake", list.ReliesOn)
	table.Row(w, "digest", list.Digest)
	table.Row(w, "effect", "after the bake, these hosts begin as soon as the run's window and the blackouts allow, which may be at once")
	table.Row(w, "details", "`theseus run show "+target.Short(list.Run)+" -o wide` has the binaries, and why CVEs are unknown")
}

func writeWhole(w io.Writer, name, text string) {
	for _, line := range table.Wrapped(text, table.Width(w)-len("withdrawn  ")) {
		table.Row(w, name, line)
		name = " "
	}
}

const unknown = string(model.NeedUnknown)

func oldVersions(u model.ApprovalUpdate) string {
	return cmp.Or(strings.Join(u.From, ", "), "(new)")
}

func superseded(u model.ApprovalUpdate) string {
	if u.SupersededBy != "" {
		return "by " + u.SupersededBy
	}
	return cmp.Or(string(u.Superseded), unknown)
}

func fixes(u model.ApprovalUpdate) string {
	ids := u.CVEs
	if len(ids) > idsInRow {
		ids = []string{fmt.Sprintf("%d below", len(ids))}
	}
	text := partlyKnown(ids, u.CVEsUnknown == "", "none named")
	if u.Security { // the absence of the mark says nothing, since not every repository has it
		return "security: " + text
	}
	return text
}

func restarts(u model.ApprovalUpdate) string {
	units := u.Restarts
	if u.Reboot {
		units = append([]string{"the host"}, units...)
	}
	return partlyKnown(units, !u.RestartsUnknown, "nothing")
}

// partlyKnown joins a list. It returns none only for one that is known to be empty.
func partlyKnown(items []string, whole bool, none string) string {
	text := strings.Join(items, ", ")
	switch {
	case whole:
		return cmp.Or(text, none)
	case text == "":
		return unknown
	}
	return text + ", more unknown"
}

func bakeState(u model.ApprovalUpdate) string {
	switch u.Bake {
	case model.BakeUntried:
		return "never ran"
	case model.BakeUnproven:
		return "not passed"
	}
	return cmp.Or(string(u.Bake), unknown)
}

func approvalState(u model.ApprovalUpdate) string {
	switch {
	case u.ApprovedBy != "":
		return "approved by " + u.ApprovedBy
	case u.State == model.UpdateUnapproved:
		return "to approve"
	}
	return view.UpdateWord(u.JudgedUpdate)
}
