package service

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging/pack"
)

func testCommand(a *cli.App) *cobra.Command {
	var root string
	c := cli.Leaf("test NAME | FILE", "Try the commands of a service's manifest on this host", 1, 1, func(c *cobra.Command, args []string) error {
		if err := CheckRoot(root); err != nil {
			return err
		}
		all, err := testServices(c.Context(), root, args[0])
		if err != nil {
			return err
		}
		raw, err := json.Marshal(all)
		if err != nil {
			return err
		}
		var failed []string
		for _, d := range all {
			for _, answer := range d.Answers {
				if !answer.OK {
					failed = append(failed, fmt.Sprintf("%s of %s", answer.Command, d.Service))
				}
			}
		}
		if err := a.Show(c, raw, dryRunTable); err != nil || len(failed) == 0 {
			return err
		}
		return model.Problemf(model.Refused, "these commands failed: %s", strings.Join(failed, ", "))
	})
	c.Long = c.Short + `.

It runs the commands that change nothing: healthy, running-version, leader, rank, check and
safe-to-stop, and a recipe's client checks. They run as in an upgrade, with the same user, env
file and time limits, so run it as root. For the other commands it looks up the programs that
they call. It needs no login.

NAME is a service that is registered or adopted here, or else a recipe. FILE is a manifest.`
	c.Flags().StringVar(&root, "root", "", RootUsage)
	return cli.Offline(c)
}

var (
	filesField     = lazyregexp.New(`(?m)^\s*files:`)
	packageCommand = lazyregexp.New(`(?m)^\s*(backup|before-rollback|finalize):`)
)

func testServices(ctx context.Context, root, arg string) (all []instance.DryRun, err error) {
	config, _ := ReadMemberConfig(root) // the host name will do
	hostname, _ := os.Hostname()
	member := cmp.Or(config.Name, hostname)
	if records.Has(root, arg) {
		d, err := instance.TestService(ctx, root, member, arg)
		return []instance.DryRun{d}, err
	}
	services, err := readRegistration(ctx, arg, true)
	if err != nil {
		return nil, err
	}
	// A package's manifest has further fields, which a registration drops.
	var text []byte
	if !slices.Contains(Registrable(), arg) {
		text, _ = textfile.ReadFile(arg, textfile.Limit) // the name of a service has no file
	}
	if filesField.Match(text) {
		source, err := manifest.ParseChecked(text, "", pack.CheckCommand)
		if err != nil {
			return nil, model.Problemf(model.Refused, "%s, %v", arg, err)
		}
		services = source.Services
	}
	for _, m := range services {
		d, err := instance.TestManifest(ctx, root, member, m)
		if err != nil {
			return nil, err
		}
		if field := packageCommand.FindSubmatch(text); field != nil && len(m.Paths) == 0 {
			d.Warnings = append(d.Warnings, fmt.Sprintf("%s runs only in a package, and this manifest has no files", field[1]))
		}
		all = append(all, d)
	}
	return all, nil
}

func dryRunTable(w io.Writer, raw json.RawMessage) error {
	all, err := table.Decode[[]instance.DryRun](raw)
	for i, d := range all {
		if i > 0 {
			fmt.Fprintln(w)
		}
		fmt.Fprintf(w, "%s (unit %s), as the user %s\n", d.Service, cmp.Or(d.Unit, "none"), d.User)
		for _, setting := range d.Settings {
			table.Row(w, "  "+setting)
		}
		table.Head(w, "COMMAND", "TIME", "ANSWER")
		for _, a := range d.Answers {
			table.Row(w, string(a.Command), fmt.Sprintf("%.0f ms", a.Seconds*1000), a.Answer)
		}
		for _, c := range d.NotRun {
			table.Row(w, string(c), "", "not run")
		}
		for _, check := range d.Clients {
			table.Row(w, "as a client: "+check.String())
		}
		for _, note := range d.NotTried {
			table.Row(w, "note: "+note)
		}
		for _, warning := range d.Warnings {
			table.Row(w, "warning: "+warning)
		}
	}
	return err
}
