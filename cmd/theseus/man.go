package main

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/internal/helptext"
	"github.com/theseusd/theseus/cmd/theseus/cli"
)

func manCommand(a *cli.App) *cobra.Command {
	c := cli.Offline(cli.Leaf("man DIR", "Write a manual page for every command into a directory", 1, 1, func(c *cobra.Command, args []string) error {
		return helptext.WritePages(c.Root(), args[0], a.Version)
	}))
	c.Hidden = true // for packagers
	return c
}
