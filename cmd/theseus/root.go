package main

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/archive"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/demo"
	"github.com/theseusd/theseus/cmd/theseus/upgrade"
)

func rootCommand(a *cli.App) *cobra.Command {
	root := cli.Group("theseus", "Operate a Theseus cluster")
	cli.CommandGroup(root, "Inspect", statusCommand(a), versionCommand(a), infoCommand(a), featuresCommand(a), eventsCommand(a), auditCommand(a), logsCommand(a), supportBundleCommand(a))
	cli.CommandGroup(root, "Upgrade and manage", systemCommand(a), hostCommand(a), upgrade.RunCommand(a),
		serviceCommand(a), profilesCommand(a), usersCommand(a), jobsCommand(a), backupCommand(a), notifyCommand(a))
	cli.CommandGroup(root, "Build and find packages", archive.PackageCommand(a), archive.CatalogCommand(a))
	root.AddCommand(setupCommand(a), loginCommand(a), logoutCommand(a), contextCommand(a), demo.Command(a), manCommand(a))
	a.Govern(root)
	addExamples(root)
	complete(a, root)
	return root
}

func systemCommand(a *cli.App) *cobra.Command {
	return cli.Group("system", "Manage upgrades, members and trusted keys", upgrade.Command(a), restartCommand(a), haCommand(a), keysCommand(a))
}
