package main

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/archive"
	"github.com/theseusd/theseus/cmd/theseus/backup"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/cluster"
	"github.com/theseusd/theseus/cmd/theseus/demo"
	"github.com/theseusd/theseus/cmd/theseus/events"
	"github.com/theseusd/theseus/cmd/theseus/examples"
	"github.com/theseusd/theseus/cmd/theseus/jobs"
	"github.com/theseusd/theseus/cmd/theseus/manual"
	"github.com/theseusd/theseus/cmd/theseus/notify"
	"github.com/theseusd/theseus/cmd/theseus/overview"
	"github.com/theseusd/theseus/cmd/theseus/profiles"
	"github.com/theseusd/theseus/cmd/theseus/service"
	"github.com/theseusd/theseus/cmd/theseus/session"
	"github.com/theseusd/theseus/cmd/theseus/upgrade"
	"github.com/theseusd/theseus/cmd/theseus/users"
)

func rootCommand(a *cli.App) *cobra.Command {
	root := cli.Group("theseus", "Operate a Theseus cluster")
	cli.CommandGroup(root, "To see how it stands", overview.Command(a), cluster.VersionCommand(a), cluster.InfoCommand(a), cluster.FeaturesCommand(a), events.Command(a), cluster.AuditCommand(a))
	cli.CommandGroup(root, "To upgrade and change it", systemCommand(a), service.Command(a), profiles.Command(a), users.Command(a), jobs.Command(a), backup.Command(a), notify.Command(a))
	cli.CommandGroup(root, "To make and find upgrades", archive.PackageCommand(a), archive.CatalogCommand(a))
	root.AddCommand(session.LoginCommand(a), session.LogoutCommand(a), session.ContextCommand(a), demo.Command(a), manual.Command(a))
	a.Govern(root)
	examples.Show(root)
	complete(a, root)
	return root
}

func systemCommand(a *cli.App) *cobra.Command {
	return cli.Group("system", "The cluster as a whole", upgrade.Command(a), cluster.HACommand(a), cluster.KeysCommand(a))
}
