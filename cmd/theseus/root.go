package main

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/archive"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/demo"
	"github.com/theseusd/theseus/cmd/theseus/internal/access"
	"github.com/theseusd/theseus/cmd/theseus/internal/audit"
	"github.com/theseusd/theseus/cmd/theseus/internal/backup"
	"github.com/theseusd/theseus/cmd/theseus/internal/estate"
	"github.com/theseusd/theseus/cmd/theseus/internal/ha"
	"github.com/theseusd/theseus/cmd/theseus/internal/holds"
	"github.com/theseusd/theseus/cmd/theseus/internal/hosts"
	"github.com/theseusd/theseus/cmd/theseus/internal/inspect"
	"github.com/theseusd/theseus/cmd/theseus/internal/jobs"
	"github.com/theseusd/theseus/cmd/theseus/internal/notify"
	"github.com/theseusd/theseus/cmd/theseus/internal/profiles"
	"github.com/theseusd/theseus/cmd/theseus/internal/runs"
	"github.com/theseusd/theseus/cmd/theseus/internal/services"
	"github.com/theseusd/theseus/cmd/theseus/setup"
	"github.com/theseusd/theseus/cmd/theseus/upgrade"
)

func rootCommand(a *cli.App) *cobra.Command {
	root := cli.Group("theseus", "Operate a Theseus cluster")
	cli.CommandGroup(root, "Inspect", inspect.StatusCommand(a), inspect.VersionCommand(a), inspect.InfoCommand(a), inspect.FeaturesCommand(a),
		inspect.EventsCommand(a), audit.AuditCommand(a), inspect.LogsCommand(a), inspect.SupportBundleCommand(a))
	cli.CommandGroup(root, "Upgrade and manage", systemCommand(a), hosts.Command(a),
		runs.Command(a, hosts.RunApproveCommand(a), hosts.RunUndoCommand(a)), holds.BlackoutCommand(a), holds.AlertsCommand(a),
		services.Command(a), profiles.ProfilesCommand(a), access.UsersCommand(a), jobs.JobsCommand(a), backup.BackupCommand(a), notify.NotifyCommand(a),
		estate.ExportCommand(a), estate.ApplyCommand(a))
	cli.CommandGroup(root, "Build and find packages", archive.PackageCommand(a), archive.CatalogCommand(a))
	root.AddCommand(setup.Command(a), access.LoginCommand(a), access.LogoutCommand(a), access.ContextCommand(a),
		demo.Command(a), manCommand(a))
	a.Govern(root)
	addExamples(root)
	complete(a, root)
	return root
}

func systemCommand(a *cli.App) *cobra.Command {
	return cli.Group("system", "Manage upgrades, members and trusted keys",
		upgrade.Command(a), ha.RestartCommand(a), ha.HACommand(a), ha.KeysCommand(a))
}
