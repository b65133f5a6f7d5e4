// Package patch implements `theseus host`, blackouts, alerts, `export` and `apply`, and the view of its runs. No other package of the CLI tells them from other runs.
package patch

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	servicecmd "github.com/theseusd/theseus/cmd/theseus/service"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/staging"
)

// Command returns `theseus host`.
func Command(a *cli.App) *cobra.Command {
	return cli.Group("host", "Patch and reboot the members' hosts",
		checkCommand(a), enableCommand(a), disableCommand(a), listCommand(a),
		updatesCommand(a),
		labelCommand(a), patchCommand(a), undoCommand(a), rebootCommand(a), scheduleCommand(a), withholdCommand(a), allowCommand(a),
		maintenanceCommand(a), giveUpCommand(a), historyCommand(a), reportCommand(a), retentionCommand(a))
}

func enableCommand(a *cli.App) *cobra.Command {
	var root string
	var keys []string
	var undo, takeOver bool
	c := cli.Leaf("enable", "Allow Theseus to patch and reboot this host", 0, 0, func(c *cobra.Command, _ []string) error {
		if err := servicecmd.CheckRoot(root); err != nil {
			return err
		}
		trust, err := staging.LoadTrust(keys, false)
		if err != nil {
			return err
		}
		notes, err := hostpatch.Enable(c.Context(), root)
		if err == nil && c.Flags().Changed("undo") {
			err = hostpatch.SetUndo(root, undo)
		}
		if err == nil {
			var note string
			note, err = hostpatch.UndoNote(root)
			notes = append(notes, note)
		}
		if err == nil && len(keys) > 0 {
			err = hostpatch.PinHostKeys(root, trust.Keys())
			notes = append(notes, "the keys for packages of debs are in "+root+hostpatch.HostKeysFile+
				"; they are worth root, and may also sign a package that replaces the root helper")
		}
		if err == nil && takeOver {
			var more []string
			more, err = hostpatch.TakeOver(c.Context(), root)
			notes = append(notes, more...)
		}
		if err != nil {
			return err
		}
		a.Tell(nil, "enabled: Theseus may patch and reboot this host; its settings are in %s", root+system.ConfigFile)
		a.TellAll(hostpatch.PackageNotes(c.Context(), root))
		a.TellAll(notes)
		return nil
	})
	c.Long = c.Short + `.

Run it as root on each host. It needs no login. Register the host's services first: a reboot
checks only the services that are registered or adopted.

The host then keeps the old versions in each patch, and reinstalls them if its turn fails, unless you
give --undo=false. A host that is enabled already keeps its setting, unless you give the flag.`
	c.Flags().StringArrayVar(&keys, "trusted-key", nil,
		"public key, or file with one, that may sign a package of debs or of the root helper (repeatable; replaces the earlier ones)")
	c.Flags().BoolVar(&takeOver, "take-over", false, "turn unattended-upgrades or dnf-automatic off, until 'theseus host disable'")
	c.Flags().BoolVar(&undo, "undo", false,
		"keep the old versions, and take a failed turn back, as a newly enabled host does; --undo=false ends that")
	c.Flags().StringVar(&root, "root", "", servicecmd.RootUsage)
	return cli.Offline(c)
}

func disableCommand(a *cli.App) *cobra.Command {
	var root string
	var unpin bool
	c := cli.Leaf("disable", "Stop allowing Theseus to patch and reboot this host", 0, 0, func(c *cobra.Command, _ []string) error {
		if err := servicecmd.CheckRoot(root); err != nil {
			return err
		}
		kept, err := hostpatch.Disable(root)
		if err != nil {
			return err
		}
		notes, err := hostpatch.HandBack(c.Context(), root)
		if err != nil {
			return err
		}
		a.TellAll(notes)
		notes, err = hostpatch.UnpinKernel(c.Context(), root, unpin)
		a.TellAll(notes)
		if kept == "" {
			return a.Tell(err, "this host is not enabled")
		}
		return a.Tell(err, "disabled; its settings are kept in %s", kept)
	})
	c.Flags().BoolVar(&unpin, "unpin", false, "remove the kernel's pin even if a kernel that failed its trial boot becomes the default")
	c.Flags().StringVar(&root, "root", "", servicecmd.RootUsage)
	return cli.Offline(c)
}

func giveUpCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("give-up NAME", "End the turn or maintenance of a host that does not come back", 1, 1, func(c *cobra.Command, args []string) error {
		return a.With(c, func(api *client.Client) error {
			return a.Tell(api.GiveUpHost(c.Context(), args[0]), "gave up %s: it counts as down until it is healthy again", args[0])
		})
	})
	c.Long = c.Short + `.

If it was the host's turn in a patch or a reboot, that run fails. While the host is down, further runs and
maintenances need --exclude NAME, and every quorum must tolerate a second member being down.

If the host runs a service's migration, this is your word that the host is off. The migration's job then
waits for you. While the host answers, its migration stays open: end that with theseus jobs cancel.

If the host has none of these, this drops an unprepare command that keeps failing there.`
	return c
}
