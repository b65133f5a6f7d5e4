package admin

import (
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

// The code in audit*.go implements `theseus audit`.

// AuditCommand returns `theseus audit`.
func AuditCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("audit", "Show the audit trail: who changed what and from where, newest first", 0, 0, nil)
	limit := c.Flags().Int("limit", 100, "maximum number of entries, up to 1000")
	before := c.Flags().Uint64("before", 0, "only entries before this index")
	class := c.Flags().String("class", "", "only entries of this class, such as upgrade or admin")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if *limit < 1 {
			return cli.Usage(c, fmt.Errorf("limit %d: expected 1 or more", *limit))
		}
		q := url.Values{"limit": {strconv.Itoa(*limit)}}
		if *before > 0 {
			q.Set("before", strconv.FormatUint(*before, 10))
		}
		if *class != "" {
			q.Set("class", *class)
		}
		return a.With(c, func(api *client.Client) error {
			var raw json.RawMessage
			if _, err := api.Read(c.Context(), "audit", q, &raw); err != nil {
				return err
			}
			return a.Show(c, raw, table.Of(actsTable))
		})
	}
	c.AddCommand(exportCommand(a), verifyAuditCommand(a))
	return c
}

func actsTable(w io.Writer, acts []model.Act) {
	table.Head(w, "INDEX", "AT", "BY", "FROM", "THROUGH", "WHAT")
	for _, a := range acts {
		table.Row(w, strconv.FormatUint(a.Index, 10), table.Seconds(a.At), a.By, a.From, a.Through, a.What)
	}
}
