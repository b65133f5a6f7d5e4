package main

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/internal/service/host"
)

func serviceReleaseCommand(a *cli.App) *cobra.Command {
	var root string
	c := cli.Leaf("release NAME", "Turn an adopted service on this host back into plain files", 1, 1, func(c *cobra.Command, args []string) error {
		notes, err := host.Release(c.Context(), root, args[0])
		if err != nil {
			return err
		}
		a.Tell(nil, "released %s: its paths are plain files of the current version; nothing was restarted", args[0])
		for _, note := range notes {
			a.Tell(nil, "%s", note)
		}
		return nil
	})
	c.Long = c.Short + `.

It deletes the previous version's files, so complete or unstage any upgrade of the service first.
An upgrade that is under way fails at this host, and cannot revert it.`
	c.Flags().StringVar(&root, "root", "", rootUsage)
	return cli.Offline(c)
}
