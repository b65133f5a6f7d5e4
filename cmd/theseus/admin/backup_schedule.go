package admin

import (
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
	"github.com/theseusd/theseus/model"
)

func scheduleCommand(a *cli.App) *cobra.Command {
	return cli.Group("schedule", "Schedule regular backups by the leader",
		scheduleSetCommand(a),
		a.Reader("show", "Show the schedule, its last successful backup and its next attempt", table.Of(backupScheduleTable), "backups/schedule"),
		cli.Leaf("remove", "Remove the schedule; its backups stay", 0, 0, func(c *cobra.Command, _ []string) error {
			return a.With(c, func(api *client.Client) error {
				return a.Tell(api.RemoveBackupSchedule(c.Context()), "removed the backup schedule; its backups stay")
			})
		}))
}

func scheduleSetCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("set {--every INTERVAL | --at TIME}", "Set or replace the backup schedule", 0, 0, nil)
	c.Long = c.Short + `.

The first backup is made at once, and so is one that was missed. After each successful
backup the scheduled ones beyond --keep are removed. Manual backups and those
made before an upgrade are not counted or removed.`
	var s model.BackupSchedule
	c.Flags().StringVar(&s.Every, "every", "", "interval, such as 6h or 1d")
	c.Flags().StringVar(&s.At, "at", "", "time of day, such as 02:30 or 'Mon-Fri 02:30 Europe/Berlin' (default zone: UTC)")
	c.Flags().IntVar(&s.Keep, "keep", 7, "number of scheduled backups to keep, up to 1000")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if (s.Every == "") == (s.At == "") {
			return cli.Usage(c, errors.New("expected either --every or --at"))
		}
		return a.With(c, func(api *client.Client) error {
			status, err := api.SetBackupSchedule(c.Context(), s)
			if err != nil {
				return cli.Misread(c, err)
			}
			raw, err := json.Marshal(status)
			if err != nil {
				return err
			}
			return a.ShowChanged(c, raw, table.Of(backupScheduleTable))
		})
	}
	return c
}

func backupScheduleTable(w io.Writer, s model.BackupScheduleStatus) {
	table.Optional(w, "every", s.Every)
	table.Optional(w, "at", s.At)
	table.Row(w, "keep", strconv.Itoa(s.Keep))
	table.Row(w, "set by", s.By)
	table.Row(w, "next", table.Seconds(s.Next))
	if s.Last == nil {
		table.Row(w, "last good", "none yet")
	} else {
		table.Row(w, "last good", fmt.Sprintf("%s, on %s", s.Last.Name, strings.Join(s.Last.Copies, ", ")))
		table.Optional(w, "no copy", s.Last.Alone)
	}
	if f := s.Failure; f != nil {
		table.Row(w, "failed", fmt.Sprintf("%s since %s, last on %s", model.Counted(f.Attempts, "attempt"), table.Seconds(f.Since), f.Member))
		table.Said(w, "error", f.Error)
	}
}
