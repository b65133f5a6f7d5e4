package main

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/admin"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/demo"
	patchcmd "github.com/theseusd/theseus/cmd/theseus/patch"
	"github.com/theseusd/theseus/cmd/theseus/run"
	servicecmd "github.com/theseusd/theseus/cmd/theseus/service"
	"github.com/theseusd/theseus/cmd/theseus/setup"
	"github.com/theseusd/theseus/cmd/theseus/upgrade"
)

func rootCommand(a *cli.App) *cobra.Command {
	root := cli.Group("theseus", "Operate a Theseus cluster")
	cli.CommandGroup(root, "Inspect", admin.StatusCommand(a), admin.VersionCommand(a), admin.InfoCommand(a), admin.FeaturesCommand(a),
		admin.EventsCommand(a), admin.AuditCommand(a), admin.LogsCommand(a), admin.SupportBundleCommand(a))
	cli.CommandGroup(root, "Upgrade and manage", systemCommand(a), patchcmd.Command(a),
		run.Command(a, patchcmd.RunApproveCommand(a), patchcmd.RunUndoCommand(a)), patchcmd.BlackoutCommand(a), patchcmd.AlertsCommand(a),
		servicecmd.Command(a), admin.ProfilesCommand(a), setup.UsersCommand(a), admin.JobsCommand(a), admin.BackupCommand(a), admin.NotifyCommand(a),
		patchcmd.ExportCommand(a), patchcmd.ApplyCommand(a))
	cli.CommandGroup(root, "Build and find packages", upgrade.PackageCommand(a), upgrade.CatalogCommand(a))
	root.AddCommand(setup.Command(a), setup.LoginCommand(a), setup.LogoutCommand(a), setup.ContextCommand(a),
		demo.Command(a), manCommand(a))
	a.Govern(root)
	addExamples(root)
	complete(a, root)
	return root
}

func systemCommand(a *cli.App) *cobra.Command {
	return cli.Group("system", "Manage upgrades, members and trusted keys",
		upgrade.Command(a), admin.RestartCommand(a), admin.HACommand(a), admin.KeysCommand(a))
}
