package upgrade

import (
	"encoding/json"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

func verifyUpgradeCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("verify", "Verify every member's version and health, with a test write and read", 0, 0, nil)
	c.Long = c.Short + `.

Every member, including observers, reports its version and health. These are
compared with the cluster version and the release on record. Then one write is sent
through each member, and read through it and through another. Nothing else is
written. Every adopted service must be healthy on each host, run the files of its last
package without drift, and have at most one leader. No migration may be under way.
The exit code is 6 if problems are found, 0 if not.

With NAME, only that package's services are verified, and others may be upgraded meanwhile.`
	wait := cli.MaxWait(c.Flags())
	c.RunE = func(c *cobra.Command, _ []string) error {
		return wait(c, func() error {
			return a.With(c, func(api *client.Client) error { return verify(a, c, api) })
		})
	}
	return c
}

func verify(a *cli.App, c *cobra.Command, api *client.Client) error {
	var raw json.RawMessage
	if err := api.Verify(c.Context(), &raw); err != nil {
		return err
	}
	if err := a.Show(c, raw, table.Of(verifyTable)); err != nil {
		return err
	}
	report, err := table.Decode[model.VerifyReport](raw)
	if err == nil && !report.OK {
		err = model.Problemf(model.Refused, "%s found", model.Counted(len(report.Findings), "problem"))
	}
	return err
}

func verifyTable(w io.Writer, r model.VerifyReport) {
	table.Row(w, "version", r.Version)
	table.Row(w, "cluster version", r.Cluster)
	table.Optional(w, "archive", r.Archive)
	table.Row(w, "ok", table.Yes(r.OK))
	table.Row(w, "")
	table.Head(w, "MEMBER", "OK", "VERSION", "+IMAGE", "APPLIED", "WROTE", "READ", "OBSERVER")
	for _, m := range r.Members {
		table.Row(w, m.Name, table.Yes(m.OK), m.Version, table.Short(m.Image), strconv.FormatUint(m.Applied, 10), table.Yes(m.Wrote), table.Yes(m.Read), table.Yes(m.Observer))
	}
	serviceLines(w, r.Services)
	for _, note := range r.Notes {
		table.Row(w, "")
		table.Row(w, "note: "+note)
	}
	findingLines(w, r.Findings)
}

func serviceLines(w io.Writer, services []model.VerifyService) {
	if len(services) == 0 {
		return
	}
	table.Row(w, "")
	table.Head(w, "SERVICE", "HOST", "OK", "VERSION", "IMAGE", "HEALTHY", "LEADER")
	for _, s := range services {
		for _, h := range s.Hosts {
			table.Row(w, s.Name, h.Name, table.Yes(h.OK), model.VersionLabel(h.Version, h.DebVersion), table.Short(h.Image), table.Yes(h.Healthy), table.Yes(h.Leader))
		}
	}
}

// findingLines prints one line per finding.
func findingLines(w io.Writer, all []model.Finding) {
	for _, f := range all {
		table.Row(w, "")
		table.Row(w, f.Name+": "+f.String())
	}
}
