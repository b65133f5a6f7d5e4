package admin

import (
	"io"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

// FeaturesCommand returns `theseus features`.
func FeaturesCommand(a *cli.App) *cobra.Command {
	return a.Reader("features", "Show which features are available, and which are off until an upgrade is completed",
		table.Of(featuresTable), "features")
}

func featuresTable(w io.Writer, all []model.Feature) {
	table.Head(w, "FEATURE", "ON", "WHAT", "WHY NOT")
	for _, f := range all {
		table.Row(w, f.Name, table.Yes(f.Active), f.What, f.Reason)
	}
}

// InfoCommand returns `theseus info`.
func InfoCommand(a *cli.App) *cobra.Command {
	return cli.Group("info", "Inspect the member at the endpoint",
		a.Reader("get", "Show version, id and features of the member", table.Record, "info"))
}
