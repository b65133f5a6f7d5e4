package patch

import (
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/target"
)

// RunUndoCommand returns `theseus run undo`.
func RunUndoCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("undo [ID]", "Take a patch back on the hosts that it has reached, and withhold its suspects", 0, 1, nil)
	c.Long = c.Short + `.

Without an ID it takes the only open patch, or else the last one. It ends that run, and also works
where a service is down. If no fault and no theseus host withhold points to a suspect, all
updates of the patch are withheld. The hosts must have had their undo on during the patch.
If a host is installing or rebooting, the command first pauses the patch, and waits for that turn.
On a terminal the command shows the plan, and asks for confirmation.`
	f := c.Flags()
	installs, options, wait := installFlags(f), run.HostFlags(f, "undo"), cli.MaxWait(f)
	dryRun := f.Bool("dry-run", false, "show the plan, and change nothing")
	yes := f.Bool("yes", false, "start without showing the plan or asking for confirmation")
	c.RunE = func(c *cobra.Command, args []string) error {
		o, err := options(c)
		if err != nil {
			return err
		}
		undo := func(api *client.Client) error {
			all, err := api.Runs(c.Context(), true)
			if err != nil {
				return err
			}
			if len(args) == 0 {
				all = slices.DeleteFunc(all, func(r model.Run) bool { return r.Kind != "patch" })
			}
			patch, err := run.Pick(c, all, args, true)
			if len(args) > 0 && model.KindOf(err) == model.NotFound {
				patch.ID = args[0] // the hosts' records reach further back than the list
			} else if err != nil {
				return err
			}
			order := installs()
			order.Undo, order.UndoOf = true, patch.ID
			r := hostRun{a, c, api, order, o}
			if *dryRun {
				return r.dryRun()
			}
			return r.runAfterTurns(*yes || !a.InTerminal)
		}
		return wait(c, func() error { return a.With(c, undo) })
	}
	return c
}

// turnLimit is how long an undo waits for the open turns of its patch.
const turnLimit = 15 * time.Minute

// runAfterTurns starts the undo of a run. If a host of that run is at work, it pauses the run, and waits for that host.
func (r hostRun) runAfterTurns(confirmed bool) error {
	ctx := r.c.Context()
	err := r.run(nil, false, confirmed)
	id := runAtWork(err)
	if id == "" {
		return err
	}
	if err := r.pause(id); err != nil {
		return err
	}
	for began := time.Now(); runAtWork(err) != "" && time.Since(began) < turnLimit; {
		if err := sleep.OrErr(ctx, time.Second); err != nil {
			return cli.GaveUp(ctx, err, "the undo has not begun: see theseus run why")
		}
		_, err = r.api.PlanHosts(ctx, r.order, r.options) // the start reports any other error
	}
	return r.run(nil, false, confirmed)
}

// runAtWork returns the ID of the run whose open turn has refused an undo, or "".
func runAtWork(err error) string {
	if refusal, answered := errors.AsType[*model.Error](err); answered && refusal.Model == patch.OpenTurn {
		return refusal.Key
	}
	return ""
}

func (r hostRun) pause(id string) error {
	_, err := r.api.PauseRun(r.c.Context(), id)
	if refusal, answered := errors.AsType[*model.Error](err); answered && refusal.Code == http.StatusConflict {
		err = nil // it is stopping, or has just ended
	}
	return r.app.Tell(err, "the patch %s begins no further turn; waiting up to %d minutes for its open ones, which `theseus run why` shows",
		target.Short(id), turnLimit/time.Minute)
}
