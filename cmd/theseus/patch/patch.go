package patch

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/cmd/theseus/upgrade"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
)

const hostRunHelp = `

The command shows the plan, asks for confirmation, and follows the run. The run continues if the
command ends, as when its own host reboots. The first failure halts it.
theseus run shows, pauses, resumes and stops it.

By default a host goes only while no other is out. With --on, --parallel, --apart or --first, only
its own groups can hold it up: the clusters of its services, and the voters of Theseus.`

// patchCommand returns `theseus host patch`.
func patchCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("patch [FILE]", "Install the distribution's updates, by default on one host at a time", 0, 1, nil)
	c.Long = c.Short + `.

First every host downloads its updates. In its turn, a host stops the services that the updates
affect, installs, reboots if it needs to, and must become healthy before the next host starts.
With FILE, the updates come from a package that theseus package build --for or --debs has made.

A host reinstalls its old versions if its turn fails (see host enable --undo). The exit code is then 7
if it is healthy again, and 8 if not. A host with undo off keeps the updates of a failed turn. Hosts
that have finished their turns keep theirs in either case: see theseus run undo.` + hostRunHelp
	orderOf := patchFlags(c.Flags())
	only := c.Flags().StringArray("only", nil, "install only the updates of these `PACKAGES`, such as libssl3,curl, with what they need")
	return withHostRun(a, c, func(file []string) model.HostRun {
		order := orderOf(file)
		for _, list := range *only {
			order.Packages = append(order.Packages, strings.Split(list, ",")...) // an empty name is refused, and must not select all
		}
		return order
	})
}

// patchFlags defines the flags that a patch has, and a reboot has not.
func patchFlags(f *pflag.FlagSet) func(file []string) model.HostRun {
	security := f.Bool("security", false, "install only security updates")
	installs := installFlags(f)
	return func(file []string) model.HostRun {
		order := installs()
		order.Security = *security
		order.Offline = len(file) > 0
		return order
	}
}

// undoCommand returns `theseus host undo`.
func undoCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("undo", "Reinstall the versions that each host had before its last patch", 0, 0, nil)
	c.Long = c.Short + `.

The hosts must have had their undo on during that patch. They take turns as in a patch. Data,
kernels and the effects of maintainer scripts stay. Later patches leave out the versions that were undone.` + hostRunHelp
	installs := installFlags(c.Flags())
	return withHostRun(a, c, func([]string) model.HostRun {
		order := installs()
		order.Undo = true
		return order
	})
}

// installFlags defines the flags that a patch shares with an undo.
func installFlags(f *pflag.FlagSet) func() model.HostRun {
	noReboot := f.Bool("no-reboot", false, "do not reboot; the result names the hosts that need it")
	others := f.Bool("restart-others", false, "also restart unregistered units that run replaced code, or reboot for units such as dbus")
	return func() model.HostRun {
		order := model.HostRun{Patch: true, RestartOthers: *others, Reboot: model.RebootIfNeeded}
		if *noReboot {
			order.Reboot = model.RebootNever
		}
		return order
	}
}

// rebootCommand returns `theseus host reboot`.
func rebootCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("reboot [NAME ...]", "Reboot the named hosts, or all, by default one at a time", 0, math.MaxInt, nil)
	c.Long = c.Short + "." + hostRunHelp
	ifNeeded := c.Flags().Bool("if-needed", false, "reboot only the hosts that are known to need it")
	return withHostRun(a, c, func(names []string) model.HostRun {
		order := model.HostRun{Reboot: model.RebootAlways, Only: names}
		if *ifNeeded {
			order.Reboot = model.RebootIfNeeded
		}
		return order
	})
}

// withHostRun gives a command the flags and the action of a patch or a reboot.
func withHostRun(a *cli.App, c *cobra.Command, orderOf func(args []string) model.HostRun) *cobra.Command {
	f := c.Flags()
	options, wait := run.HostFlags(f, c.Name()), cli.MaxWait(f)
	dryRun := f.Bool("dry-run", false, "show the plan, and change nothing")
	yes := f.Bool("yes", false, "start without showing the plan or asking for confirmation")
	c.RunE = func(c *cobra.Command, args []string) error {
		o, err := options(c)
		if err != nil {
			return err
		}
		if hint := cli.CommaHint(c, args); hint != "" && orderOf(args).Offline && isNoFile(args[0]) {
			return cli.Usage(c, fmt.Errorf("there is no file %.70q%s", args[0], hint))
		}
		if !*yes && !*dryRun && !a.InTerminal {
			return cli.Usage(c, errors.New("cannot prompt without a terminal: confirm the start with --yes, or see the plan with --dry-run"))
		}
		return wait(c, func() error {
			return a.With(c, func(api *client.Client) error {
				r := hostRun{a, c, api, orderOf(args), o}
				return r.run(args, *dryRun, *yes)
			})
		})
	}
	return c
}

// isNoFile reports whether an argument has the form of a selector, and names no file.
func isNoFile(arg string) bool {
	_, err := os.Stat(arg)
	return errors.Is(err, fs.ErrNotExist) && label.CheckSelector(arg) == nil && !strings.ContainsAny(arg, "./:") && arg != "-"
}

// hostRun is a patch or a reboot that a command asks for.
type hostRun struct {
	app     *cli.App
	c       *cobra.Command
	api     *client.Client
	order   model.HostRun
	options client.RunOptions
}

func (r hostRun) run(args []string, dryRun, confirmed bool) (err error) {
	unstage := func() error { return nil }
	if r.order.Offline {
		if unstage, err = r.stage(args[0]); err != nil {
			return err
		}
	}
	if dryRun {
		return errors.Join(r.dryRun(), unstage())
	}
	var shown string
	if !confirmed {
		if shown, err = r.confirm(); err != nil {
			return errors.Join(err, unstage())
		}
	}
	var warnings []string
	if confirmed && r.order.Undo && r.order.UndoOf == "" {
		warnings = r.undoWarnings()
	}
	u, err := r.api.Confirming(shown).StartHosts(r.c.Context(), r.order, r.options)
	var refused *client.Refusal
	if errors.As(err, &refused) {
		return errors.Join(cli.Misread(r.c, err), unstage())
	} else if err != nil {
		return cli.GaveUp(r.c.Context(), err, "the run may have been started: see theseus run list")
	}
	for _, warning := range warnings {
		r.app.Tell(nil, "warning: %s", warning)
	}
	return run.FollowStarted(r.app, r.c, r.api, u)
}

// undoWarnings returns the differences between the hosts of an undo. Only a plan compares their last patches.
func (r hostRun) undoWarnings() (warnings []string) {
	plan, err := r.api.PlanHosts(r.c.Context(), r.order, r.options)
	if err != nil || len(plan.Hosts) == 0 {
		return []string{"it is unknown whether all hosts take back the same patch: compare the times in their plans below"}
	}
	for _, f := range plan.Findings {
		if f.Name == patch.FindingPackages && f.Severity == model.Advice && f.Member == "" {
			warnings = append(warnings, f.String())
		}
	}
	return warnings
}

// stage stages a package of debs. unstage undoes that, unless the package was staged before or has been started since.
func (r *hostRun) stage(file string) (unstage func() error, err error) {
	ctx := r.c.Context()
	if r.order.Security {
		return nil, cli.Usage(r.c, errors.New("--security has no effect with FILE, whose debs do not say which are security updates"))
	}
	if len(r.order.Packages) > 0 {
		return nil, cli.Usage(r.c, errors.New("--only takes no FILE: write several names as in libssl3,curl, or build a package with only those debs"))
	}
	if info, err := os.Stat(file); err == nil && (info.IsDir() || strings.HasSuffix(file, ".deb")) {
		return nil, model.Problemf(model.Refused, "%s is not a package: pack a directory of debs with `theseus package build --debs DIR --key KEY -o patches.zip`", file)
	}
	in, err := upgrade.OpenFile(r.app, r.c, file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%w: expected a package of debs; to patch only some hosts, name them with --on", err)
	}
	if err != nil {
		return nil, err
	}
	defer in.Close()
	if err := checkDebs(ctx, in, file); err != nil {
		return nil, err
	}
	old, err := run.OnRecord(ctx, r.api)
	if err == nil && old != nil && old.Hosts != nil && old.Status == "failed" && len(old.Selection) == 0 &&
		!slices.ContainsFunc(old.Nodes, func(n client.Node) bool { return n.Attempt > 0 }) {
		_, err = r.api.ForUpgrade(old.Archive).Unstage(ctx) // the earlier run failed in its checks, and changed nothing
	}
	if err != nil {
		return nil, err
	}
	blob, created, err := upgrade.Stage(r.app, r.c, r.api, in, r.options.Exclude)
	api := r.api.ForUpgrade(blob.Path)
	r.api = api
	return func() error {
		ctx := context.WithoutCancel(ctx)
		u, err := run.OnRecord(ctx, api)
		if created && err == nil && u != nil && u.Archive == blob.Path && u.Status == "staged" {
			_, err = api.Unstage(ctx)
		}
		return err
	}, err
}

// checkDebs refuses a file that is a package of something else. The members judge its signature.
func checkDebs(ctx context.Context, in *upgrade.File, name string) error {
	if in.File == nil {
		return nil
	}
	p, err := staging.OpenContext(ctx, in.File, in.Size, archivefile.DefaultLimits())
	if err != nil {
		return err
	}
	proof, err := p.Proof()
	if err == nil && string(proof.Manifest) != archivefile.DebsManifest {
		err = model.Problemf(model.Refused, "%s is not a package of debs: build one with `theseus package build --debs DIR`, or use `theseus system upgrade` to install this package", name)
	}
	return err
}

func (r hostRun) dryRun() error {
	plan, raw, err := r.plan()
	if err != nil {
		return err
	}
	if err := r.app.Show(r.c, raw, table.Of(r.dryRunTable)); err != nil {
		return err
	}
	return refusalOf(plan)
}

func (r hostRun) plan() (model.HostPlan, json.RawMessage, error) {
	plan, err := r.api.PlanHosts(r.c.Context(), r.order, r.options)
	if err != nil {
		return plan, nil, cli.Misread(r.c, err)
	}
	mayReboot := func(h model.PlannedHost) bool { return len(h.Packages) > 0 && !h.Reboot }
	if r.order.Reboot == model.RebootIfNeeded && slices.ContainsFunc(plan.Hosts, mayReboot) {
		plan.Findings = append(plan.Findings, model.Finding{Name: patch.FindingBoot, Severity: model.Advice,
			What: "installing an update may make a reboot necessary, and that host is then rebooted too", Remedy: "--no-reboot prevents that"})
	}
	raw, err := json.Marshal(plan)
	return plan, raw, err
}

func refusalOf(plan model.HostPlan) error {
	if plan.OK {
		return nil
	}
	return model.Problemf(model.Refused, "the findings above block the start; nothing was changed")
}

// confirm shows the plan, and asks. It returns the state that binds the start to that plan.
func (r hostRun) confirm() (shown string, err error) {
	r.app.Tell(nil, "checking the hosts; nothing is changed yet")
	plan, raw, err := r.plan()
	if err != nil {
		return "", err
	}
	format := "table"
	if r.app.Asked() == "wide" {
		format = "wide"
	}
	if err := table.Write(r.app.Stderr, raw, format, r.app.Columns(), table.Of(r.writePlan)); err != nil {
		return "", err
	}
	if err := refusalOf(plan); err != nil {
		return "", err
	}
	yes, err := r.app.AskYes(r.c.Context(), "Start the "+r.order.Noun()+"?"+undoCaveat(r.order, plan.Hosts))
	if err == nil && !yes {
		err = &upgrade.Declined{Then: "nothing was changed"}
	}
	return plan.Confirm, err
}
