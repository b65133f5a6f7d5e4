package main

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/upgrade"
)

func serviceCommand(a *cli.App) *cobra.Command {
	return cli.Group("service", "Register, adopt and inspect the services on the hosts", serviceRegisterCommand(a), serviceInitCommand(a), serviceTestCommand(a), serviceAdoptCommand(a),
		serviceListCommand(a), serviceShowCommand(a), upgrade.RestartCommand(a), serviceReleaseCommand(a), serviceDetectCommand(a))
}
