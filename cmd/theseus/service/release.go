package service

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/records"
)

func releaseCommand(a *cli.App) *cobra.Command {
	var root string
	c := cli.Leaf("release NAME", "End the registration or the adoption of a service on this host", 1, 1, func(c *cobra.Command, args []string) error {
		result := "its paths are plain files of the current version"
		if records.IsRegistered(root, args[0]) {
			result = "its manifest is removed"
		}
		notes, err := adopt.Release(c.Context(), root, args[0])
		if err != nil {
			return err
		}
		a.Tell(nil, "released %s: %s; nothing was restarted", args[0], result)
		a.Tell(nil, "warning: patches, reboots and bakes no longer run its checks on this host, drain it or keep its quorum")
		a.TellAll(notes)
		return nil
	})
	c.Long = c.Short + `.

The paths of an adopted service become plain files again. That deletes the previous version's
files, so complete or unstage any upgrade of the service first. An upgrade that is under way fails
at this host, and cannot revert it.`
	c.Flags().StringVar(&root, "root", "", RootUsage)
	return cli.Offline(c)
}
