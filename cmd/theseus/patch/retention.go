package patch

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

func retentionCommand(a *cli.App) *cobra.Command {
	const path = "hosts/retention"
	var want model.Retention
	c := cli.Leaf("retention", "Show or set how long the hosts' history and the receipts are kept", 0, 0, nil)
	c.Flags().IntVar(&want.Days, "days", 0, "drop records after this many days")
	c.Flags().IntVar(&want.MiB, "mib", 0, "drop the oldest records above this size")
	drop := c.Flags().Bool("drop", false, "accept that a lower bound drops records for good")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if c.Flags().Changed("days") && want.Days <= 0 || c.Flags().Changed("mib") && want.MiB <= 0 {
			return cli.Usage(c, errors.New("--days and --mib need a number above 0"))
		}
		return a.With(c, func(api *client.Client) error {
			var now model.RetentionStatus
			if _, err := api.Read(c.Context(), path, nil, &now); err != nil {
				return err
			}
			if !*drop && (cmp.Or(want.Days, now.Days) < now.Days || cmp.Or(want.MiB, now.MiB) < now.MiB) {
				return cli.Usage(c, fmt.Errorf("the retention is %d days and %d MiB, and less drops records for good: add --drop", now.Days, now.MiB))
			}
			if want != (model.Retention{}) {
				if _, err := api.Write(c.Context(), http.MethodPut, path, want, &now); err != nil {
					return cli.Misread(c, err)
				}
			}
			raw, err := json.Marshal(now)
			if err != nil {
				return err
			}
			return a.ShowChanged(c, raw, func(w io.Writer, _ json.RawMessage) error {
				table.Row(w, "kept for", model.Counted(now.Days, "day"))
				table.Row(w, "size", fmt.Sprintf("%s of %d MiB", table.Size(now.Bytes), now.MiB))
				table.Optional(w, "dropped up to", now.Dropped)
				return nil
			})
		})
	}
	return c
}
