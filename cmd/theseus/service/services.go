// Package service implements `theseus service`.
package service

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
)

// Command returns `theseus service`.
func Command(a *cli.App) *cobra.Command {
	return cli.Group("service", "Register, adopt and inspect the services on the hosts",
		registerCommand(a), initCommand(a), testCommand(a), adoptCommand(a),
		listCommand(a), showCommand(a), restartCommand(a), releaseCommand(a), detectCommand(a))
}
