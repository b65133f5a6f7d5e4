// Package upgrade implements `theseus system upgrade` and its subcommands, most of them in a file of
// their name. The members make all decisions; this package sends requests, and package run shows the results.
//
//	upgrade.go  stage, start and follow in one command
//	own_run.go  tells the requested run from other runs of its package
//	archive*.go `theseus package` and `theseus catalog`, and the FILE argument of commands
//	guide.go    the interactive form; preview.go shows the plan and findings before it confirms
package upgrade

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/model"
)

// Command returns `theseus system upgrade`.
func Command(a *cli.App) *cobra.Command {
	named := a.TakeUpgrade
	c := cli.Group("upgrade FILE", "Stage a package, start the upgrade and follow it to the end",
		stageCommand(a), named(startCommand(a)), named(statusCommand(a)), named(run.ProgressCommand(a)), named(whyCommand(a)),
		named(packageCommand(a)), named(planCommand(a)), named(checkCommand(a)), named(verifyUpgradeCommand(a)),
		named(pauseCommand(a)), named(resumeCommand(a)), named(rollbackCommand(a)), named(completeCommand(a)),
		named(cancelCommand(a)), named(unstageCommand(a)), run.HistoryCommand(a), run.ReceiptCommand(a))
	c.Long = c.Short + `.

If the package is already staged, the command starts or retries its upgrade, or follows
it if it is in progress. An upgrade of the package with another --on must be completed
first. Progress is printed line by line; with -o json or yaml the lines go to stderr and
the final state to stdout. A single server that upgrades itself in one step is sent the
package and followed until it runs another version.

Without a FILE, on a terminal, the command asks for what is missing: the address of a
member, a login, the package. It shows the plan and the findings of a trial run on every
member, and starts only after you confirm.
` + toHelp + FileHelp
	run, maxWait := run.Flags(c.Flags()), cli.MaxWait(c.Flags())
	wait := func(c *cobra.Command, do func() error) error {
		// The start and every step after it describe their own timeouts.
		return maxWait(c, func() error {
			err := do()
			return cli.GaveUp(c.Context(), err, notStarted)
		})
	}
	var guided guideFlags
	guided.define(c.Flags())
	var to toFlags
	to.define(c.Flags())
	c.RunE = func(c *cobra.Command, args []string) error {
		o, err := run(c)
		if err != nil {
			return err
		}
		switch through, err := to.asked(c, args); {
		case err != nil:
			return err
		case through:
			return wait(c, func() error { return upgradeThrough(guide{guided, a, c, o}, &to) })
		case len(args) > 0 && !strings.HasPrefix(args[0], "catalog:"):
			if err := cli.Without(c, "without --to or catalog:NAME", "catalog", "trusted-key", "allow-unsigned"); err != nil {
				return err
			}
		}
		if len(args) == 0 {
			return wait(c, func() error { return (&guide{guided, a, c, o}).run() })
		}
		if len(args) > 1 {
			return cli.Usage(c, fmt.Errorf("expected one FILE or a command"))
		}
		if err := errors.Join(CheckFileName(c, args[0]), guided.unused(c)); err != nil {
			return err
		}
		return wait(c, func() error {
			return a.With(c, func(api *client.Client) error { return upgradeTo(a, c, api, args[0], o) })
		})
	}
	return c
}

// nameHelp ends the help of the commands that may need a name.
const nameHelp = `

NAME is that of the package, such as shop or theseus. With VERSION, another version is
refused. In a cluster with services you may leave NAME out only for an upgrade that your
user has staged or started, and with several services only for one of Theseus.`

// upgradeTo runs a whole upgrade to the package in file.
func upgradeTo(a *cli.App, c *cobra.Command, api *client.Client, file string, o client.RunOptions) error {
	var info model.Info
	if _, err := api.Read(c.Context(), "info", nil, &info); err != nil {
		return err
	}
	in, err := OpenFile(a, c, file)
	if err != nil {
		return err
	}
	defer in.Close()
	return upgradeWithPackage(a, c, api, in, info, o)
}

// upgradeWithPackage runs a rolling or an inline upgrade, whichever the server supports.
func upgradeWithPackage(a *cli.App, c *cobra.Command, api *client.Client, in *File, info model.Info, o client.RunOptions) error {
	switch {
	case supportsStaging(info):
		return rolling(a, c, api, in, o)
	case slices.Contains(info.Features, "inline-upgrade") && o.Said():
		return cli.Usage(c, fmt.Errorf("%s upgrades itself in one step, and takes no run options: leave out %s", api.Endpoint(), strings.Join(o.Names(), ", ")))
	case slices.Contains(info.Features, "inline-upgrade"):
		return inline(a, c, api, in, info.Version)
	}
	return fmt.Errorf("%s cannot be upgraded this way: it has neither of the features two-phase-rolling-upgrades and inline-upgrade", api.Endpoint())
}

// supportsStaging reports whether a server supports staging. It is also true for a server that cannot replace
// its own binary, as in a container, because its cluster must still record a release that all members already
// run.
func supportsStaging(info model.Info) bool {
	return slices.Contains(info.Features, "two-phase-rolling-upgrades") || len(info.Features) == 0 && info.ClusterVersion != ""
}

// rolling stages the package and starts the upgrade, skipping steps already done, and follows it to its end.
func rolling(a *cli.App, c *cobra.Command, api *client.Client, in *File, o client.RunOptions) error {
	u, known, err := upgradeWithDigest(c.Context(), api, in.Digest)
	if err != nil {
		return err
	}
	name := u.Archive
	if needsStaging(u, known) {
		if err := checkBeforeUpload(c, api, in, o); err != nil {
			return err
		}
		if name, u, err = stageForRun(a, c, api, in, o.Exclude); err != nil {
			return err
		}
	}
	if err := checkHosts(u, o); err != nil {
		return err
	}
	api = api.ForUpgrade(name)
	comparesOptions := u.Status == "working" && o.Said() // the member refuses options that differ from the run's
	var own *client.Client
	if !started(&u) || comparesOptions {
		own, err = startOwn(a, c, api, u, o)
	} else {
		own, err = joinOwn(a, api, u)
	}
	if stagedHere := u.ID == ""; err != nil && stagedHere {
		return unstageRefused(c.Context(), api, name, o, err)
	}
	if err != nil {
		return err
	}
	return followOwn(a, c, own, u)
}
