package admin

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
)

// This file implements `theseus jobs`.

// JobsCommand returns `theseus jobs`.
func JobsCommand(a *cli.App) *cobra.Command {
	return cli.Group("jobs", "Manage jobs: tasks that the leader runs once for the cluster",
		a.Reader("list", "List the jobs, newest first", table.Of(jobsTable), "jobs"),
		cli.Leaf("show ID", "Show one job", 1, 1, func(c *cobra.Command, args []string) error {
			return a.Read(c, table.Of(JobTable), client.Path("jobs", args[0]))
		}),
		logCommand(a), runCommand(a),
		steerCommand(a, "pause", "Pause a migration at its next checkpoint"),
		steerCommand(a, "resume", "Resume a paused migration"),
		paceCommand(a),
		cli.Leaf("cancel ID", "Cancel a job permanently; its changes are not undone", 1, 1, func(c *cobra.Command, args []string) error {
			return a.Write(c, "DELETE", client.Path("jobs", args[0]), nil, "canceled %s", args[0])
		}))
}

func logCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("log ID", "Print the last lines of a job's log", 1, 1, nil)
	follow := c.Flags().BoolP("follow", "f", false, "keep printing new lines until the job ends or waits for an operator")
	c.RunE = func(c *cobra.Command, args []string) error {
		return a.With(c, func(api *client.Client) error { return jobLog(a, c, api, args[0], *follow) })
	}
	return c
}

func runCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("run ACTION", "Run an action, or retry one that has used up its attempts", 1, 1, nil)
	c.Long = c.Short + ".\n\nA job that failed is resumed from its last checkpoint; otherwise a new job is made." +
		"\nA service's migration has no checkpoints, and begins with its check."
	follow := c.Flags().BoolP("follow", "f", false, "print its log until it ends or waits for an operator")
	c.RunE = func(c *cobra.Command, args []string) error {
		return a.With(c, func(api *client.Client) error {
			var raw json.RawMessage
			if _, err := api.Write(c.Context(), "POST", "jobs", map[string]string{"action": args[0]}, &raw); err != nil {
				return err
			}
			if !*follow {
				return a.ShowChanged(c, raw, table.Of(JobTable))
			}
			j, err := table.Decode[model.Job](raw)
			if err != nil {
				return err
			}
			return jobLog(a, c, api, j.ID, true)
		})
	}
	return c
}

// steerCommand returns a command that sends an action to a running migration.
func steerCommand(a *cli.App, how, short string) *cobra.Command {
	return cli.Leaf(how+" ID", short, 1, 1, func(c *cobra.Command, args []string) error {
		return steerJob(a, c, args[0], how, nil)
	})
}

func paceCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("pace ID", "Limit the speed of a migration", 1, 1, nil)
	rate := c.Flags().Int64("rate", 0, "maximum items per second (0: no limit)")
	c.RunE = func(c *cobra.Command, args []string) error {
		if *rate < 0 {
			return cli.Usage(c, fmt.Errorf("rate %d: expected 0 or more", *rate))
		}
		return steerJob(a, c, args[0], "pace", map[string]int64{"rate": *rate})
	}
	return c
}

func steerJob(a *cli.App, c *cobra.Command, id, how string, body any) error {
	return a.With(c, func(api *client.Client) error {
		var raw json.RawMessage
		if _, err := api.Write(c.Context(), "POST", client.Path("jobs", id, how), body, &raw); err != nil {
			return err
		}
		return a.ShowChanged(c, raw, table.Of(JobTable))
	})
}

// LogEvery is the polling interval for a followed job. Unlike a stream, polling survives a member's
// restart.
const LogEvery = 500 * time.Millisecond

// jobLog prints a job's log. With follow, a failed job is an error.
func jobLog(a *cli.App, c *cobra.Command, api *client.Client, id string, follow bool) error {
	last := ""
	for {
		var j model.Job
		if _, err := api.Read(c.Context(), client.Path("jobs", id), nil, &j); err != nil {
			return err
		}
		for _, line := range LogLinesAfter(j.Log, last) {
			fmt.Fprintln(a.Stdout, table.Printable(line))
			last = line
		}
		switch {
		case !follow || j.State == model.JobDone:
			return nil
		case j.State == model.JobFailed:
			return fmt.Errorf("%s failed %d times and waits for an operator: %s; theseus jobs run %s retries it", j.Action, j.Failures, j.Error, j.Action)
		case j.State == model.JobCanceled:
			return fmt.Errorf("%s was canceled", j.Action)
		}
		if !sleep.For(c.Context(), LogEvery) {
			return c.Context().Err()
		}
	}
}

// LogLinesAfter returns the lines after last. Timestamps make the lines unique.
func LogLinesAfter(lines []string, last string) []string {
	for i := len(lines) - 1; i >= 0 && last != ""; i-- {
		if lines[i] == last {
			return lines[i+1:]
		}
	}
	return lines
}

func jobsTable(w io.Writer, all []model.Job) {
	table.Head(w, "ID", "ACTION", "STATE", "DONE", "FAILED", "MADE", "ENDED", "BY", "ERROR")
	for _, j := range all {
		table.Row(w, j.ID, j.Action, jobState(j), jobProgress(j), strconv.Itoa(j.Attempts), table.Seconds(j.Made), table.Seconds(j.Ended), j.By, j.Error)
	}
}

// jobState returns a job's state for display. Paused is not a stored state, since a migration may run until
// its next checkpoint.
func jobState(j model.Job) string {
	if j.Migration != nil && j.Migration.Paused != "" && (j.State == model.JobWaiting || j.State == model.JobRunning) {
		return "paused"
	}
	return string(j.State)
}

// jobProgress formats a job's progress.
func jobProgress(j model.Job) string {
	if j.Total == 0 {
		return ""
	}
	return fmt.Sprintf("%d of %d", j.Done, j.Total)
}

// JobTable renders one job.
func JobTable(w io.Writer, j model.Job) {
	table.Row(w, "id", j.ID)
	table.Row(w, "action", j.Action)
	table.Row(w, "state", jobState(j))
	table.Row(w, "reason", j.Reason)
	table.Row(w, "done", jobProgress(j))
	table.Row(w, "checkpoint", j.Checkpoint)
	if m := j.Migration; m != nil {
		table.Row(w, "migration", string(m.Phase))
		table.Optional(w, "paused by", m.Paused)
		if m.Rate > 0 {
			table.Row(w, "at most", strconv.FormatInt(m.Rate, 10)+"/s")
		}
	}
	table.Row(w, "runner", j.Runner)
	table.Row(w, "failed attempts", strconv.Itoa(j.Attempts))
	table.Row(w, "last error", j.Error)
	table.Row(w, "made", table.Seconds(j.Made))
	table.Row(w, "started", table.Seconds(j.Started))
	table.Row(w, "ended", table.Seconds(j.Ended))
}
