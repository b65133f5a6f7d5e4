package run

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// Command returns `theseus run`, with the subcommands that only one kind of run has.
func Command(a *cli.App, more ...*cobra.Command) *cobra.Command {
	c := cli.Group("run", "List, follow and steer patches, reboots, restarts and upgrades",
		runListCommand(a), runShowCommand(a), runWhyCommand(a), runPauseCommand(a), runResumeCommand(a), runStopCommand(a), runReceiptCommand(a))
	c.AddCommand(more...)
	c.Long = c.Short + `.

The beginning of an ID will do if it is unique. Without an ID, a command takes the only open run.
If several are open, it lists them and exits with 2. If none is open, show, why and receipt take
the last one. A failed run stays open until it is repeated, replaced or stopped.`
	return c
}

func runListCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("list", "List the open runs and the recent ones, newest first", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.Read(c, ListTable, "runs")
	})
}

// ListTable renders the list of runs.
func ListTable(w io.Writer, raw json.RawMessage) error {
	all, err := table.Decode[[]model.Run](raw)
	if err != nil {
		return err
	}
	head := []string{"ID", "RUN", "STATE", "DONE", "STARTED", "+BY", "+HOSTS", "DETAIL"}
	var rows [][]string
	for _, r := range all {
		state := string(r.State)
		if r.Undone {
			state += ", undone"
		}
		state += markText(r.TakenBack)
		if r.Open && r.Status == "failed" {
			state += " (open)"
		}
		id := uniqueID(r, all)
		if table.Wide(w) {
			id = r.ID
		}
		if plain := (model.HostRun{Patch: r.Kind == "patch"}); r.Title == plain.Title() {
			r.Title = plain.Noun() // the next columns have the hosts
		}
		rows = append(rows, []string{id, runTitle(r), state, fmt.Sprintf("%d of %d", r.Done, len(r.Hosts)),
			table.Seconds(r.Started), cmp.Or(r.OrderedBy, r.By), strings.Join(r.Hosts, ","), r.Detail})
	}
	table.CutLast(w, head, rows)
	table.Grid(w, head, rows)
	return nil
}

// uniqueID returns the short ID of a run, unless another run has the same.
func uniqueID(r model.Run, all []model.Run) string {
	short := target.Short(r.ID)
	if slices.ContainsFunc(all, func(other model.Run) bool { return other.ID != r.ID && strings.HasPrefix(other.ID, short) }) {
		return r.ID
	}
	return short
}

func runTitle(r model.Run) string {
	if on := r.Selection[model.OptionOn]; on != "" {
		return r.Title + " on " + on
	}
	return r.Title
}

// Pick returns the run whose ID begins with args[0], or else the only open one. With orLast, the newest stands in if
// none is open.
func Pick(c *cobra.Command, all []model.Run, args []string, orLast bool) (model.Run, error) {
	fits, ambiguity := func(r model.Run) bool { return r.Open }, "are open"
	if len(args) > 0 {
		if args[0] == "" {
			return model.Run{}, cli.Usage(c, errors.New("ID is empty: give it a value or leave it out"))
		}
		fits = func(r model.Run) bool { return strings.HasPrefix(r.ID, args[0]) || target.Is(args[0], historyID(r)) }
		ambiguity = "begin with " + args[0]
	}
	found := lists.Without(all, func(r model.Run) bool { return !fits(r) })
	switch {
	case len(found) == 1:
		return found[0], nil
	case len(found) > 1:
		var names []string
		for _, r := range found {
			names = append(names, fmt.Sprintf("%s (%s, %s)", uniqueID(r, all), runTitle(r), r.State))
		}
		return model.Run{}, cli.Usage(c, fmt.Errorf("%d runs %s, so give the ID of one: %s", len(found), ambiguity, strings.Join(names, "; ")))
	case len(args) > 0:
		return model.Run{}, model.Problemf(model.NotFound, "there is no run %.80q: see `theseus run list`", args[0])
	case orLast && len(all) > 0:
		return all[0], nil
	}
	return model.Run{}, model.Problemf(model.NotFound, "no run is open: see `theseus run list`")
}

// historyID returns the ID of a run's last start in the history.
func historyID(r model.Run) string { return (&model.Upgrade{ID: r.ID, Runs: r.Starts}).RunID() }

// runAction acts on one run, with a client that is bound to it.
type runAction func(c *cobra.Command, api *client.Client, run model.Run) error

// runLeaf returns a command that takes the ID of a run. A command that only reads also works without a leader.
func runLeaf(a *cli.App, verb, short string, act runAction) *cobra.Command {
	reads := slices.Contains([]string{"show", "why", "receipt"}, verb)
	return cli.Leaf(verb+" [ID]", short, 0, 1, func(c *cobra.Command, args []string) error {
		return a.With(c, func(api *client.Client) error {
			all, err := api.Runs(c.Context(), !reads)
			if _, missed := Pick(c, all, args, reads); err == nil && reads && model.KindOf(missed) == model.NotFound {
				all, err = api.Runs(c.Context(), true) // it may have just begun through another member
			}
			if err != nil {
				return err
			}
			run, err := Pick(c, all, args, reads)
			if verb == "receipt" && len(args) > 0 && model.KindOf(err) == model.NotFound { // a receipt outlasts its run
				return showReceipt(a, c, api, args[0])
			}
			if err != nil && verb == "why" && len(args) == 0 {
				tellCalls(c.Context(), a, api)
			}
			if err != nil {
				return err
			}
			return act(c, api.ForRun(run.ID), run)
		})
	})
}

func showRun(a *cli.App, rows table.Rows) runAction {
	return func(c *cobra.Command, api *client.Client, _ model.Run) error {
		u, err := api.Upgrade(c.Context(), false)
		if err != nil {
			return err
		}
		return a.Show(c, u.Raw, rows)
	}
}

func runShowCommand(a *cli.App) *cobra.Command {
	f := pflag.NewFlagSet("", pflag.ContinueOnError)
	follow := f.Bool("follow", false, "show the progress of the run until it ends, and exit with its result")
	wait := cli.MaxWait(f)
	c := runLeaf(a, "show", "Show a run and each of its hosts", func(c *cobra.Command, api *client.Client, run model.Run) error {
		if *follow {
			return wait(c, func() error { return FollowUpgrade(a, c, api, nil) })
		}
		if err := cli.Without(c, "without --follow", "max-wait"); err != nil {
			return err
		}
		return showRun(a, StatusTable)(c, api, run)
	})
	c.Flags().AddFlagSet(f)
	return c
}

func runWhyCommand(a *cli.App) *cobra.Command {
	return runLeaf(a, "why", "Explain what a run is waiting for, and list your options", explainRun(a))
}

func runPauseCommand(a *cli.App) *cobra.Command {
	return runLeaf(a, "pause", "Pause a run after its current turns", func(c *cobra.Command, api *client.Client, run model.Run) error {
		u, err := api.PauseRun(c.Context(), run.ID)
		if err != nil {
			return err
		}
		return a.ShowChanged(c, u.Raw, StatusTable)
	})
}

func runResumeCommand(a *cli.App) *cobra.Command {
	var o client.RunOptions
	c := runLeaf(a, "resume", "Resume a paused run, or repeat a failed one", func(c *cobra.Command, api *client.Client, run model.Run) error {
		u, err := api.ResumeRun(c.Context(), run.ID, o)
		if err != nil {
			return cli.Misread(c, err)
		}
		return a.ShowChanged(c, u.Raw, StatusTable)
	})
	c.Long = c.Short + ".\n\nA failed run continues with the hosts that are not done. It keeps its options, including its window.\n" +
		"With --ignore network, a patch goes on although its first hosts have lost routes, rules or firewall tables.\n" +
		"--ignore losses also accepts their other losses, such as a container or a port.\n" +
		"--ignore undo lets hosts go on that have lost a way back since the plan.\n" +
		"--ignore alerts accepts the alerts that hold a run now, and --ignore blackout lets it pass all blackouts."
	c.Flags().StringSliceVar(&o.Exclude, "exclude", nil, "repeat a failed run without this host (repeatable; replaces the earlier ones)")
	c.Flags().StringSliceVar(&o.Ignore, "ignore", nil, "repeat a failed run despite this soft finding, by `NAME` (repeatable)")
	return c
}

func runStopCommand(a *cli.App) *cobra.Command {
	c := runLeaf(a, "stop", "End a run after its current turns", func(c *cobra.Command, api *client.Client, run model.Run) error {
		if run.Status == "failed" && run.Open {
			bound, _, err := ConfirmUnstage(a, c, api)
			if err != nil {
				return err
			}
			api = bound
		}
		pending, err := api.StopRun(c.Context(), run.ID)
		if pending {
			return a.Tell(err, "stopping the %s: its current turns end first; see theseus run show %s", runTitle(run), target.Short(run.ID))
		}
		return a.Tell(err, "the %s has ended", runTitle(run))
	})
	c.Long = c.Short + ".\n\nNothing is undone, and the run cannot be resumed. If it has a package, that is deleted."
	return c
}

func runReceiptCommand(a *cli.App) *cobra.Command {
	const short = "Show and verify the signed receipt of a run that has ended"
	return runLeaf(a, "receipt", short, func(c *cobra.Command, api *client.Client, run model.Run) error {
		if run.Outcome == "" {
			return model.Problemf(model.NotFound, "the %s is %s, and gets its receipt when it ends: `theseus run list` has the IDs of earlier runs",
				runTitle(run), run.State)
		}
		return showReceipt(a, c, api, historyID(run))
	})
}

// CommandFor returns the command line that applies a subcommand of `theseus system upgrade` to u.
func CommandFor(u client.Upgrade, verb string) string {
	if ViewOf(u).Traits().Upgrade {
		return kind.PackageCommand(u.Name, verb)
	}
	return kind.CommandFor(u.ID, verb)
}

// titleOf names a run in a sentence.
func titleOf(u client.Upgrade) string { return "the " + ViewOf(u).Traits().Title }

// ConfirmUnstage prompts on a terminal if unstaging would make an upgrade permanent, or leave members on the
// version of a failed upgrade. It returns a client bound to that upgrade and its state, and a description of
// those members.
func ConfirmUnstage(a *cli.App, c *cobra.Command, api *client.Client) (_ *client.Client, ahead string, err error) {
	u, err := OnRecord(c.Context(), api)
	if err == nil && u != nil {
		ahead = cmp.Or(u.UnstageWarning, leftAhead(*u))
	}
	if !a.InTerminal {
		return api, ahead, nil // unstage reports its own errors
	}
	if err != nil || u == nil || u.Staging != "" {
		return api, "", err
	}
	// Also without a question: the upgrade may finish before the request arrives, and then needs one.
	api = Confirming(api.Pinned(*u), *u, confirm.Unstage)
	if refusesUnstage(*u) {
		return api, "", nil // the refusal says why
	}
	question := fmt.Sprintf("Every member runs %s. Unstaging makes that permanent, as `%s` does; `%s` returns to %s. Make %[1]s permanent?",
		u.To, CommandFor(*u, "complete"), CommandFor(*u, "rollback"), u.From)
	if ahead != "" && u.Status == "failed" {
		question = "The upgrade has failed. Once it is unstaged, " + ahead + ". Unstage it?"
	} else if u.Status != "finished" || u.Completed {
		return api, "", nil
	}
	yes, err := a.AskYes(c.Context(), question)
	if err == nil && !yes {
		err = errors.New("not unstaged, as you declined: nothing was changed")
	}
	return api, ahead, err
}

// Confirming returns a client for one action on u, which the members refuse if its effect is no longer the one shown.
func Confirming(api *client.Client, u client.Upgrade, action confirm.Kind) *client.Client {
	return api.Confirming(confirm.Set(u.Confirm).Get(action, u.ID))
}

// refusesUnstage reports whether the member offers actions for an upgrade, and unstage is not among them.
func refusesUnstage(u client.Upgrade) bool {
	r, err := view.Decode(u.Raw)
	unstages := func(a view.Action) bool { return a.ID == "unstage" }
	return err == nil && len(r.Actions) > 0 && !slices.ContainsFunc(r.Actions, unstages)
}

// leftAhead describes the hosts that a failed service upgrade left on the new version, or returns "".
func leftAhead(u client.Upgrade) string {
	names := NamesAt(u, model.StepDone)
	if u.Status != "failed" || !u.OfService() || u.Restart || names == "" {
		return ""
	}
	return fmt.Sprintf("%s %s stays on %s, and cannot be rolled back", u.Service, u.To, names)
}

// OnRecord returns the cluster's upgrade, or nil.
func OnRecord(ctx context.Context, api *client.Client) (*client.Upgrade, error) {
	u, err := api.Upgrade(ctx, true)
	if cli.Answered("", http.StatusNotFound)(err) {
		return nil, nil
	}
	return &u, err
}
