package run

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

// States of a data migration that matter for following it.
const (
	dataRunning = "running"
	dataFailed  = "failed"
)

// ProgressCommand returns `theseus system upgrade progress`.
func ProgressCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("progress", "Show the progress of the upgrade's data migration", 0, 0, nil)
	c.Long = c.Short + `.

A package may contain migrations, which convert data to the format of the new version.
With --follow the command prints each percent of progress, and the next steps when a
migration is paused or waits for an operator. The command ends when the data is
migrated, or with exit code 1 when a migration has failed too often to be retried.`
	follow := c.Flags().Bool("follow", false, "print progress until the data is migrated")
	wait := cli.MaxWait(c.Flags())
	c.RunE = func(c *cobra.Command, _ []string) error {
		if !*follow {
			if err := cli.Without(c, "without --follow", "max-wait"); err != nil {
				return err
			}
			return a.Read(c, table.Of(progressTable), "system/upgrade/progress")
		}
		return wait(c, func() error {
			return a.With(c, func(api *client.Client) error { return followData(a, c, api) })
		})
	}
	return c
}

// dataEvery is the polling interval for migrations. Polling survives a member's restart.
const dataEvery = 500 * time.Millisecond

// followData prints migration progress until the data is migrated or a migration needs a manual retry.
func followData(a *cli.App, c *cobra.Command, api *client.Client) error {
	lines := a.Lines()
	m := meter{}
	for {
		var raw json.RawMessage
		if err := api.Progress(c.Context(), &raw); err != nil {
			return cli.UnlessWaited(c.Context(), err, "the migration continues; watch it with theseus system upgrade progress --follow")
		}
		r, err := table.Decode[model.MigrationReport](raw)
		if err != nil {
			return err
		}
		if line := m.line(r); line != "" {
			fmt.Fprintln(lines, table.Printable(line))
		}
		if err, over := dataEnd(r); over {
			if lines != a.Stdout {
				err = errors.Join(a.Show(c, raw, table.Of(progressTable)), err)
			}
			return err
		}
		select {
		case <-c.Context().Done():
			return cli.UnlessWaited(c.Context(), c.Context().Err(), "the migration continues; watch it with theseus system upgrade progress --follow")
		case <-time.After(dataEvery):
		}
	}
}

// dataEnd reports whether the migration has ended or needs an operator.
func dataEnd(r model.MigrationReport) (err error, over bool) {
	switch r.State {
	case "none", "done", "completed":
		return nil, true
	case dataFailed:
		return &migrationFailed{r}, true
	}
	return nil, false
}

// migrationFailed is the error for a migration that needs a manual retry.
type migrationFailed struct{ report model.MigrationReport }

func (e *migrationFailed) Error() string { return e.report.What }

// meter limits progress output: it prints on a change of state, and on each further percent at most every
// meterPolls polls.
type meter struct {
	state   string // last printed
	percent int
	rest    int // polls to skip
}

// meterPolls is about three seconds of polls.
const meterPolls = 6

// line returns the line to print now, or "".
func (m *meter) line(r model.MigrationReport) string {
	m.rest--
	state := r.State
	if state == dataRunning {
		state += " " + runningMigration(r).Name
	} else {
		state += " " + r.What
	}
	if state == m.state && (r.Percent == m.percent || m.rest > 0) {
		return ""
	}
	m.state, m.percent, m.rest = state, r.Percent, meterPolls
	return "data: " + dataText(r)
}

// dataText summarizes migration progress in one line.
func dataText(r model.MigrationReport) string {
	if r.State != dataRunning {
		return r.What
	}
	m := runningMigration(r)
	if m.Done == 0 && m.Total == 0 { // a service's command need not report a figure
		return m.Name + " runs"
	}
	line := fmt.Sprintf("%s: %s", m.Name, counts(m.MigrationCount))
	if m.Total > 0 {
		line += fmt.Sprintf(", %d %%", m.Percent)
	}
	if m.Rate > 0 {
		line += ", " + rate(m.Rate)
	}
	if m.ETA >= 0 {
		line += ", " + formatTimeLeft(m.ETA) + " left"
	}
	return line
}

// runningMigration returns the running migration.
func runningMigration(r model.MigrationReport) (m model.MigrationProgress) {
	if i := slices.IndexFunc(r.Migrations, func(m model.MigrationProgress) bool { return m.State == dataRunning }); i >= 0 {
		return r.Migrations[i]
	}
	return m
}

// hasMigrationProgress reports whether an upgrade has migration progress to show.
func hasMigrationProgress(m *model.MigrationReport) bool {
	if m == nil {
		return false
	}
	switch m.State {
	case dataRunning, "paused", dataFailed:
		return true
	}
	return false
}

// progressTable renders migration progress.
func progressTable(w io.Writer, r model.MigrationReport) {
	table.Optional(w, "version", r.Version)
	table.Optional(w, "mode", r.Mode)
	table.Row(w, "state", r.State)
	table.Row(w, "what", r.What)
	if len(r.Migrations) == 0 {
		return
	}
	table.Row(w, "done", strconv.Itoa(r.Percent)+" %")
	table.Row(w, "")
	table.Head(w, "MIGRATION", "PHASE", "STATE", "DONE", "PERCENT", "RATE", "LEFT", "FAILED", "JOB", "ERROR")
	for _, m := range r.Migrations {
		table.Row(w, m.Name, string(m.Phase), m.State, counts(m.MigrationCount), strconv.Itoa(m.Percent)+" %", rate(m.Rate), formatTimeLeft(m.ETA),
			strconv.Itoa(m.Attempts), m.Job, m.Error)
	}
}

func counts(c model.MigrationCount) string {
	if c.Total == 0 {
		return strconv.FormatInt(c.Done, 10)
	}
	return fmt.Sprintf("%d of %d", c.Done, c.Total)
}

func rate(perSecond float64) string {
	if perSecond == 0 {
		return ""
	}
	return strconv.FormatFloat(perSecond, 'f', 0, 64) + "/s"
}

// formatTimeLeft formats seconds in their two largest units. -1 means unknown.
func formatTimeLeft(seconds int64) string {
	if seconds < 0 {
		return ""
	}
	var parts []string
	for _, unit := range []struct {
		name string
		size int64
	}{{"d", 24 * 3600}, {"h", 3600}, {"m", 60}, {"s", 1}} {
		if n := seconds / unit.size; n > 0 || len(parts) > 0 {
			parts = append(parts, strconv.FormatInt(n, 10)+unit.name)
		}
		seconds %= unit.size
	}
	if len(parts) == 0 {
		return "0s"
	}
	return strings.Join(parts[:min(2, len(parts))], " ")
}

// backgroundAdvice returns advice for a migration that continues after the upgrade or awaits manual completion,
// or "".
func backgroundAdvice(u client.Upgrade) string {
	if u.Completed || u.Migration == nil || u.Migration.Mode != model.ModeBackground {
		return ""
	}
	switch u.Migration.State {
	case "done":
		if u.OfService() {
			return "The data is migrated: " + CommandFor(u, "complete") + " completes the upgrade"
		}
		return "The data is migrated: theseus system upgrade complete checks that and completes the upgrade"
	case dataFailed:
		return "data: " + u.Migration.What
	}
	return fmt.Sprintf("The data migrates in the background, %d %% is done: %s --follow; then %s",
		u.Migration.Percent, CommandFor(u, "progress"), CommandFor(u, "complete"))
}

// waitsForRetry reports whether an upgrade is blocked until an operator retries a migration.
func waitsForRetry(u client.Upgrade) bool {
	working := u.Status == "working" || u.RollBack == model.BackAsked
	return working && u.Migration != nil && u.Migration.State == dataFailed && !outageFailed(*u.Migration)
}

// outageFailed reports whether only an outage explains a failed state. Its run has then failed too, although the
// status, which a member reads first, may not say so yet.
func outageFailed(r model.MigrationReport) (offline bool) {
	for _, m := range r.Migrations {
		if m.Phase == model.Offline {
			offline = true
		} else if m.State == dataFailed {
			return false
		}
	}
	return offline
}
