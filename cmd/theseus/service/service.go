// Package service holds the commands for the services that Theseus upgrades.
package service

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/upgrade"
)

// Command is theseus service.
func Command(a *cli.App) *cobra.Command {
	return cli.Group("service", "Adopt and inspect the services that Theseus upgrades", initCommand(a), adoptCommand(a),
		listCommand(a), showCommand(a), upgrade.RestartCommand(a), releaseCommand(a))
}
