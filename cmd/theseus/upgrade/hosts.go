package upgrade

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/internal/helptext"
	"github.com/theseusd/theseus/cmd/theseus/archive"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/natural"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/internal/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
)

const hostRunHelp = `

The command shows the plan, asks for confirmation, and follows the run. The run continues if the
command ends, as when its own host reboots. The first failure halts it.
theseus run shows, pauses, resumes and stops it.

By default a host goes only while no other is out. With --on, --parallel, --apart or --first, only
its own groups can hold it up: the clusters of its services, and the voters of Theseus.`

// PatchCommand returns `theseus host patch`.
func PatchCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("patch [FILE]", "Install the distribution's updates, by default on one host at a time", 0, 1, nil)
	c.Long = c.Short + `.

First every host downloads its updates. In its turn, a host stops the services that the updates
affect, installs, reboots if it needs to, and must become healthy before the next host starts.
With FILE, the updates come from a package that theseus package build --for or --debs has made.

A host that was enabled with --undo reinstalls its old versions if its turn fails. The exit code is then 7
if it is healthy again, and 8 if not. A host without --undo keeps the updates of a failed turn. Hosts
that have finished their turns keep theirs in either case: see theseus host undo.` + hostRunHelp
	return withHostRun(a, c, patchFlags(c.Flags()))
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

// UndoCommand returns `theseus host undo`.
func UndoCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("undo", "Reinstall the versions that each host had before its last patch", 0, 0, nil)
	c.Long = c.Short + `.

The hosts must have been enabled with --undo before that patch. They take turns as in a patch. Data,
kernels and the effects of maintainer scripts stay. Later patches refuse the versions that were undone.` + hostRunHelp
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

// RebootCommand returns `theseus host reboot`.
func RebootCommand(a *cli.App) *cobra.Command {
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

// hostRunFlags defines the run options, and hides those that have no effect on hosts.
func hostRunFlags(f *pflag.FlagSet) func(*cobra.Command) (client.RunOptions, error) {
	options := startFlags(f)
	for _, unused := range []string{"at", "force", "hold", "max-unavailable", "mode", "no-backup", "on-failure", "soak", "stall", "throttle"} {
		f.Lookup(unused).Hidden = true
	}
	f.Lookup("deadline").Usage = "time limit for the downloads, and for each time that a host has to wait"
	f.Lookup("probation").Usage = "how long each host must stay healthy before the next one starts"
	f.Lookup("health-wait").Usage = "how long a host's services may take to become healthy (default: the longest timeout of their manifests)"
	f.Lookup("ignore").Usage = "accept this soft finding, by `NAME` (repeatable); --dry-run shows them"
	f.Lookup("on").Usage = "only the `HOSTS` with these labels or names, such as env=staging or n1,n2"
	parallel := f.String("parallel", "", "how many hosts may be out at once, as a `NUMBER` or a percentage (default 1)")
	var apart, first string
	cli.LabelNameVar(f, &apart, "apart", "never take out two hosts that have the same value of this `LABEL`")
	cli.SelectorVar(f, &first, "first", "begin with these `HOSTS`, given as for --on")
	bake := cli.Duration(f, "bake", 0, "how long the hosts of --first must stay healthy before the others follow")
	helptext.FlagGroup(f, "to select and order hosts", "on", "parallel", "apart", "first", "bake")
	return func(c *cobra.Command) (client.RunOptions, error) {
		o, err := options(c)
		o.Parallel, o.Apart, o.First = *parallel, apart, first
		if c.Flags().Changed("bake") {
			o.Bake = bake
		}
		if o.Bake != nil && o.First == "" {
			return o, cli.Usage(c, errors.New("--bake needs --first, which names the hosts that bake"))
		}
		return o, err
	}
}

// withHostRun gives a command the flags and the action of a patch or a reboot.
func withHostRun(a *cli.App, c *cobra.Command, orderOf func(args []string) model.HostRun) *cobra.Command {
	f := c.Flags()
	options, wait := hostRunFlags(f), cli.MaxWait(f)
	dryRun := f.Bool("dry-run", false, "show the plan, and change nothing")
	yes := f.Bool("yes", false, "start without showing the plan or asking for confirmation")
	c.RunE = func(c *cobra.Command, args []string) error {
		o, err := options(c)
		if err != nil {
			return err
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
	if !confirmed {
		if err := r.confirm(); err != nil {
			return errors.Join(err, unstage())
		}
	}
	var warnings []string
	if confirmed && r.order.Undo {
		warnings = r.undoWarnings()
	}
	u, err := r.api.StartHosts(r.c.Context(), r.order, r.options)
	var refused *client.Refusal
	if errors.As(err, &refused) {
		return errors.Join(cli.Misread(r.c, err), unstage())
	} else if err != nil {
		return cli.UnlessWaited(r.c.Context(), err, "the run may have been started: see theseus run list")
	}
	for _, warning := range warnings {
		r.app.Tell(nil, "warning: %s", warning)
	}
	return followStarted(r.app, r.c, r.api, u)
}

// undoWarnings returns the differences between the hosts of an undo. Only a plan compares their last patches.
func (r hostRun) undoWarnings() (warnings []string) {
	plan, err := r.api.PlanHosts(r.c.Context(), r.order, r.options)
	if err != nil || len(plan.Hosts) == 0 {
		return []string{"it is unknown whether all hosts take back the same patch: compare the times in their plans below"}
	}
	for _, f := range plan.Findings {
		if f.Name == pass.FindingPackages && f.Severity == model.Advice && f.Member == "" {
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
	if info, err := os.Stat(file); err == nil && (info.IsDir() || strings.HasSuffix(file, ".deb")) {
		return nil, model.Problemf(model.Refused, "%s is not a package: pack a directory of debs with `theseus package build --debs DIR --key KEY -o patches.zip`", file)
	}
	in, err := archive.Open(r.app, r.c, file)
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
	old, err := onRecord(ctx, r.api)
	if err == nil && old != nil && old.Hosts != nil && old.Status == "failed" && len(old.Selection) == 0 &&
		!slices.ContainsFunc(old.Nodes, func(n client.Node) bool { return n.Attempt > 0 }) {
		_, err = r.api.ForUpgrade(old.Archive).Unstage(ctx) // the earlier run failed in its checks, and changed nothing
	}
	if err != nil {
		return nil, err
	}
	blob, created, err := stage(r.app, r.c, r.api, in, r.options.Exclude)
	api := r.api.ForUpgrade(blob.Path)
	r.api = api
	return func() error {
		ctx := context.WithoutCancel(ctx)
		u, err := onRecord(ctx, api)
		if created && err == nil && u != nil && u.Archive == blob.Path && u.Status == "staged" {
			_, err = api.Unstage(ctx)
		}
		return err
	}, err
}

// checkDebs refuses a file that is a package of something else. The members judge its signature.
func checkDebs(ctx context.Context, in *archive.File, name string) error {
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
	if err := r.app.Show(r.c, raw, r.planTable); err != nil {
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
		plan.Findings = append(plan.Findings, model.Finding{Name: pass.FindingBoot, Severity: model.Advice,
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

func (r hostRun) confirm() error {
	r.app.Tell(nil, "checking the hosts; nothing is changed yet")
	plan, raw, err := r.plan()
	if err != nil {
		return err
	}
	if err := table.Write(r.app.Stderr, raw, "table", r.app.Columns(), r.planTable); err != nil {
		return err
	}
	if err := refusalOf(plan); err != nil {
		return err
	}
	yes, err := r.app.AskYes(r.c.Context(), "Start the "+r.order.Noun()+"?"+undoCaveat(r.order, plan.Hosts))
	if err == nil && !yes {
		err = &declined{"nothing was changed"}
	}
	return err
}

// undoCaveat returns the sentences that say where a run cannot be undone, each after a space.
func undoCaveat(order model.HostRun, hosts []model.PlannedHost) (text string) {
	if !slices.ContainsFunc(hosts, hasUndo) {
		return " It cannot be undone."
	}
	var never, partly []string
	for _, h := range hosts {
		switch kept := len(hostrun.Undoable(h.HostWork)); {
		case order.Undo || kept == len(h.Packages):
		case kept == 0 && (h.Undo == nil || h.Undo.Fallback == ""):
			never = append(never, h.Name)
		default:
			partly = append(partly, h.Name)
		}
	}
	if len(never) > 0 {
		text += " It cannot be undone on " + strings.Join(natural.Sorted(never), ", ") + "."
	}
	if len(partly) > 0 {
		text += " It can be undone only in part on " + strings.Join(natural.Sorted(partly), ", ") + "."
	}
	return text
}

func hasUndo(h model.PlannedHost) bool { return h.Undo != nil }

func (r hostRun) planTable(w io.Writer, raw json.RawMessage) error {
	plan, err := table.Decode[model.HostPlan](raw)
	if err != nil {
		return err
	}
	if len(plan.Hosts) > 0 {
		var names []string
		var work []*model.HostWork
		undoes := !r.order.Undo && slices.ContainsFunc(plan.Hosts, hasUndo)
		table.Head(w, "HOST", "PLAN", table.WideUnless(undoes, "CAN UNDO"), "AFFECTED LEADERS", "NOTE")
		for _, h := range plan.Hosts {
			undo := "-"
			if !r.order.Undo {
				undo = cmp.Or(hostrun.UndoPlan(h.HostWork), undo)
			}
			table.Row(w, markFirst(h.Name, h.First), hostrun.Describe(h.HostWork), undo,
				cmp.Or(strings.Join(h.Leads, ", "), "-"), pendingNote(h.HostWork))
			names, work = append(names, h.Name), append(work, &h.HostWork)
		}
		packageChanges(w, r.order, names, work)
		undoNotes(w, names, work)
		planGroups(w, plan, r.options.Bake)
	}
	for i, f := range mergeHosts(plan.Findings) {
		if i == 0 && len(plan.Hosts) > 0 {
			table.Row(w, "")
		}
		severity := string(f.Severity)
		if f.Ignored {
			severity = "accepted"
		}
		table.Said(w, severity, f.Name+": "+f.String())
	}
	return nil
}

// planGroups writes the groups of a plan, and the hosts that may be out together.
func planGroups(w io.Writer, plan model.HostPlan, bake *time.Duration) {
	if len(plan.Groups) > 0 {
		table.Row(w, "")
		table.Head(w, "GROUP", "OUT AT ONCE", "HOSTS")
	}
	for _, g := range plan.Groups {
		table.Row(w, g.Name, strconv.Itoa(g.Budget), strings.Join(g.Hosts, ", "))
	}
	rounds := map[int][]string{}
	for _, h := range plan.Hosts {
		if h.Round > 0 {
			rounds[h.Round] = append(rounds[h.Round], markFirst(h.Name, h.First))
		}
	}
	if len(rounds) > 0 {
		table.Row(w, "")
		table.Head(w, "ORDER", "OUT TOGETHER, IF ALL TURNS TAKE EQUALLY LONG")
	}
	for _, round := range slices.Sorted(maps.Keys(rounds)) {
		others := func(h model.PlannedHost) bool { return h.Round == round && !h.First }
		if bake != nil && slices.ContainsFunc(plan.Hosts, others) {
			table.Row(w, "-", "a bake of "+timetext.Span(*bake))
			bake = nil
		}
		table.Row(w, strconv.Itoa(round), strings.Join(rounds[round], ", "))
	}
}

func markFirst(host string, first bool) string {
	if first {
		return host + " (first)"
	}
	return host
}

// mergeHosts joins the findings that differ only in their hosts.
func mergeHosts(findings []model.Finding) (merged []model.Finding) {
	for _, f := range findings {
		i := slices.IndexFunc(merged, func(other model.Finding) bool {
			ofHosts := f.Member != "" && other.Member != ""
			other.Member = f.Member
			return ofHosts && other == f
		})
		if i < 0 {
			merged = append(merged, f)
		} else {
			merged[i].Member += ", " + f.Member
		}
	}
	return merged
}

// pendingNote describes the work that is still pending on a host after a run, and the warnings of its turn.
func pendingNote(w model.HostWork) string {
	var notes []string
	if len(w.LeftOut) > 0 {
		notes = append(notes, "left out: "+strings.Join(w.LeftOut, ", "))
	}
	if len(w.Stale) > 0 {
		notes = append(notes, "old code stays in "+strings.Join(w.Stale, ", "))
	}
	for _, warning := range w.Warnings {
		notes = append(notes, "warning: "+warning)
	}
	return strings.Join(slices.DeleteFunc(append(notes, w.NeedsReboot), empty), "; ")
}

// packageChanges writes each distinct change of a package once, with its hosts. work[i] describes the work on
// host names[i], and may be nil.
func packageChanges(w io.Writer, order model.HostRun, names []string, work []*model.HostWork) {
	hosts := map[model.PackageChange][]string{}
	for i, name := range names {
		for _, p := range cmp.Or(work[i], &model.HostWork{}).Packages {
			hosts[p] = append(hosts[p], name)
		}
	}
	if len(hosts) == 0 {
		return
	}
	table.Row(w, "")
	table.Head(w, "PACKAGE", "FROM", "TO", "SECURITY", "HOSTS")
	for _, p := range slices.SortedFunc(maps.Keys(hosts), func(a, b model.PackageChange) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.From, b.From), cmp.Compare(a.To, b.To), slices.Compare(hosts[a], hosts[b]))
	}) {
		security := table.Yes(p.Security)
		if !p.Security && (p.SecurityUnknown || order.Offline) { // records below protocol level 9 lack the mark
			security = "unknown"
		}
		table.Row(w, p.Name, cmp.Or(p.From, "(new)"), p.To, security, strings.Join(hosts[p], ", "))
	}
	namedFixes(w, names, work)
}

// hostRow is one host of a run, in the status, the history or a receipt.
type hostRow struct {
	name, step, reason string
	work               *model.HostWork // nil until the host has run its checks
}

// hostRows writes a row for each host of a run, and the package changes of the hosts that have had their turn.
// Kernels and boot IDs are shown if boots is true, and otherwise only with -o wide.
func hostRows(w io.Writer, order model.HostRun, rows []hostRow, boots bool) {
	var names []string
	var changed []*model.HostWork
	wide := "+"
	if boots {
		wide = ""
	}
	table.Head(w, "HOST", "STEP", "WORK", wide+"KERNEL", wide+"BOOT ID", "NOTE")
	slices.SortStableFunc(rows, func(a, b hostRow) int { return natural.Compare(a.name, b.name) })
	for _, row := range rows {
		if row.work == nil {
			table.Row(w, row.name, row.step, "", "", "", row.reason)
			continue
		}
		work, before, after := hostrun.Describe(*row.work), row.work.Before, cmp.Or(row.work.After, row.work.Before)
		if row.work.After != (model.Boot{}) {
			names, changed = append(names, row.name), append(changed, row.work)
		} else if !row.work.Empty() {
			work = "planned: " + work
		}
		work += map[model.UndoResult]string{model.Undone: "; undone", model.UndoFailed: "; undo failed"}[hostrun.UndoResult(row.work)]
		note := pendingNote(*row.work)
		if row.step == string(model.StepFailed) || row.step == string(model.StepWaiting) {
			note = strings.Join(slices.DeleteFunc([]string{row.reason, note}, empty), "; ")
		}
		table.Row(w, row.name, kind.StepWord(row.step, row.work), work, fromTo(before.Kernel, after.Kernel), fromTo(before.ID, after.ID), note)
	}
	packageChanges(w, order, names, changed)
	undoNotes(w, names, changed)
}

// undoNotes writes what was undone on the hosts, and what cannot be. Its arguments are those of packageChanges.
func undoNotes(w io.Writer, names []string, work []*model.HostWork) {
	var notes []model.Finding
	for i, name := range names {
		for _, note := range hostrun.UndoNotes(*work[i]) {
			notes = append(notes, model.Finding{Member: name, What: note})
		}
	}
	if len(notes) > 0 {
		table.Row(w, "")
	}
	for _, f := range mergeHosts(notes) {
		table.Said(w, "undo", f.String())
	}
}

func fromTo(from, to string) string { return strings.Join(slices.Compact([]string{from, to}), " -> ") }
