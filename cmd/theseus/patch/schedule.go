package patch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/model/target"
)

// scheduleCommand returns `theseus host schedule`.
func scheduleCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("schedule [WINDOW | off]", "Show, set or remove the window in which Theseus patches the hosts", 0, math.MaxInt, nil)
	c.Long = c.Short + `.

One patch starts each time the window opens, such as "Sun 02:00-05:00". If the window closes, the
current host finishes, and the others follow in the next one. A window without a time zone gets
that of this machine. theseus notify sends the result, or the reason why nothing was done.

The patch gets the options given here, which replace the earlier ones. If it is refused, or fails
before any host's turn, it is tried again while the window is open.

A window may also be "daily 02:00-05:00", "2nd Tue 02:00-05:00" or "last Sat 22:00-04:00". Further
schedules need a --name each. Without arguments, the command shows all.`
	all := pflag.NewFlagSet("", pflag.ContinueOnError)
	orderOf, options := patchFlags(all), run.HostFlags(all, option.Patch)
	var names []string
	all.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "window" {
			c.Flags().AddFlag(f)
			names = append(names, f.Name)
		}
	})
	name := c.Flags().String("name", "", "the schedule to show, set or remove (default: the one without a name)")
	cli.OwnVariable(c.Flags().Lookup("name"))
	c.RunE = func(c *cobra.Command, args []string) error {
		text := strings.Join(args, " ") // a window need not be quoted
		if text == "" || text == "off" {
			if err := cli.Without(c, "without a window", names...); err != nil {
				return err
			}
		}
		switch {
		case len(args) == 0:
			return a.With(c, func(api *client.Client) error { return showSchedules(a, c, api, *name) })
		case text == "off":
			return a.WithGuards(c, func(api *client.Client) error { return removeSchedule(c.Context(), a, api, *name) })
		}
		window, err := run.InZone(text, run.OwnZone)
		if err != nil {
			return cli.Usage(c, fmt.Errorf("%w%s", err, cli.CommaHint(c, afterWindow(args))))
		}
		o, err := options(c)
		if err != nil {
			return err
		}
		schedule := patchSchedule(window, orderOf(nil), o)
		schedule.Name = *name
		return a.WithGuards(c, func(api *client.Client) error { return setSchedule(a, c, api, schedule) })
	}
	return c
}

// afterWindow returns the arguments that follow the longest valid window, if there is one.
func afterWindow(args []string) []string {
	for n := len(args); n > 0; n-- {
		if _, err := run.InZone(strings.Join(args[:n], " "), run.OwnZone); err == nil {
			return args[n:]
		}
	}
	return nil
}

func setSchedule(a *cli.App, c *cobra.Command, api *client.Client, schedule model.PatchSchedule) error {
	before, err := api.PatchSchedules(c.Context())
	if err != nil {
		return err
	}
	status, err := api.SetPatchSchedule(c.Context(), schedule)
	if err != nil {
		return cli.Misread(c, err)
	}
	err = showPatchSchedule(a, c, api, status, a.ShowChanged)
	if status.ReliesOn != "" {
		a.Tell(nil, "%s", status.ReliesOn)
	}
	for _, old := range before {
		if warning := scheduleWarning(old.PatchSchedule, status.PatchSchedule); warning != "" {
			a.Tell(nil, "warning: %s", warning)
		}
	}
	dryRun := strings.TrimSpace("theseus host patch --dry-run " + patch.ScheduleFlags(status.PatchSchedule))
	return a.Tell(err, "`%s` shows whether this patch could start now", dryRun)
}

// scheduleWarning returns a warning if a new schedule drops an option of an old one, or bypasses its first hosts.
func scheduleWarning(old, set model.PatchSchedule) string {
	if old.Name == set.Name {
		kept := strings.Fields(patch.ScheduleFlags(set))
		var lost []string
		var dropped bool
		for word := range strings.FieldsSeq(patch.ScheduleFlags(old)) {
			if strings.HasPrefix(word, "--") {
				dropped = !slices.Contains(kept, word)
			}
			if dropped {
				lost = append(lost, word)
			}
		}
		if len(lost) > 0 {
			return "the schedule has lost options: if that is a mistake, repeat this command, and add " + strings.Join(lost, " ")
		}
		return ""
	}
	theirs := cmp.Or(old.Options, &model.PatchOptions{})
	ours := cmp.Or(set.Options, &model.PatchOptions{})
	if theirs.First == "" || ours.First != "" || ours.On == theirs.First {
		return ""
	}
	off := strings.TrimSuffix("theseus host schedule off --name "+set.Name, " --name ")
	return fmt.Sprintf("the schedule %s also exists, and tries updates on %s first. This one does not: if that is a mistake, run `%s`",
		cmp.Or(old.Name, "without a name"), theirs.First, off)
}

// scheduleNames returns the names of the schedules other than the default one.
func scheduleNames(ctx context.Context, api *client.Client) (names []string, err error) {
	all, err := api.PatchSchedules(ctx)
	for _, s := range all {
		if s.Name != "" {
			names = append(names, s.Name)
		}
	}
	return names, err
}

// showSchedules shows the schedule with a name. Without one it shows a list, unless only the default schedule exists.
func showSchedules(a *cli.App, c *cobra.Command, api *client.Client, name string) error {
	names, err := scheduleNames(c.Context(), api)
	var status model.PatchScheduleStatus
	switch {
	case err != nil:
		return err
	case name != "":
		status, err = api.NamedPatchSchedule(c.Context(), name)
	case len(names) > 0:
		return a.Read(c, table.Of(schedulesTable), "hosts/schedules")
	default:
		status, err = api.PatchSchedule(c.Context())
	}
	if err != nil {
		return err
	}
	return showPatchSchedule(a, c, api, status, a.Show)
}

func removeSchedule(ctx context.Context, a *cli.App, api *client.Client, name string) error {
	const started = "; a patch that has started continues, and any approvals count for no later run"
	if name != "" {
		return a.Tell(api.RemoveNamedPatchSchedule(ctx, name), "removed the schedule %s"+started, name)
	}
	if err := api.RemovePatchSchedule(ctx); err != nil {
		return err
	}
	names, err := scheduleNames(ctx, api)
	if len(names) > 0 {
		return a.Tell(err, "there is no schedule without a name now; these remain until `theseus host schedule off --name NAME`: %s"+started,
			strings.Join(names, ", "))
	}
	return a.Tell(err, "there is no patch schedule now"+started)
}

func patchSchedule(window string, order model.HostRun, o client.RunOptions) model.PatchSchedule {
	s := model.PatchSchedule{Window: window, Security: order.Security,
		NoReboot: order.Reboot == model.RebootNever, RestartOthers: order.RestartOthers}
	if o.Said() {
		s.Options = &model.PatchOptions{}
		spec.RespellOptions(option.Of(&o), timetext.InHours).Fill(s.Options)
	}
	return s
}

// showPatchSchedule shows the schedule, and warns of hosts that would refuse its patch.
func showPatchSchedule(a *cli.App, c *cobra.Command, api *client.Client, status model.PatchScheduleStatus,
	show func(*cobra.Command, json.RawMessage, table.Rows) error) error {
	raw, err := json.Marshal(status)
	if err != nil {
		return err
	}
	if err := show(c, raw, table.Of(patchScheduleTable)); err != nil {
		return err
	}
	options := cmp.Or(status.Options, &model.PatchOptions{})
	all, err := api.HostsOn(c.Context(), options.On)
	if err != nil {
		return a.Tell(nil, "warning: could not check that every host is enabled (%v): see `theseus host list`", err)
	}
	var disabled []string
	for _, h := range all {
		if !h.Enabled && !h.Offline && !slices.Contains(options.Exclude, h.Name) {
			disabled = append(disabled, h.Name)
		}
	}
	if len(disabled) == 0 {
		return nil
	}
	return a.Tell(nil, "warning: the schedule cannot patch a host that is not enabled: run `sudo theseus host enable` on %s",
		strings.Join(disabled, ", "))
}

func patchScheduleTable(w io.Writer, s model.PatchScheduleStatus) {
	table.Optional(w, "name", s.Name)
	table.Row(w, "window", s.Window)
	table.Row(w, "only security", table.Yes(s.Security))
	table.Optional(w, "options", patch.ScheduleFlags(s.PatchSchedule))
	table.Row(w, "set by", s.By)
	table.Said(w, "next", nextPatch(s))
	table.Optional(w, "after the bake", afterBake(s))
	table.Said(w, "last", lastAttempt(s.Last))
}

func nextPatch(s model.PatchScheduleStatus) string {
	if s.Waits != "" {
		return "waits, because " + s.Waits
	}
	return table.Seconds(s.Next)
}

// afterBake says when the other hosts follow the first ones in the next patch of a schedule, or returns "".
func afterBake(s model.PatchScheduleStatus) string {
	bake, noBake := timetext.Duration(cmp.Or(s.Options, &model.PatchOptions{}).Bake)
	next, noNext := time.Parse(time.RFC3339, s.Next)
	w, noWindow := timetext.ParseWindow(s.Window)
	if errors.Join(noBake, noNext, noWindow) != nil {
		return ""
	}
	if s.Waits != "" {
		return "an earlier run comes first; for its times, see `theseus host updates`"
	}
	at := next.Add(bake)
	if !w.Open(at) {
		at = w.Next(at)
	}
	return "the other hosts follow within the window, at " + table.Seconds(at.UTC().Format(time.RFC3339)) + " or later"
}

func schedulesTable(w io.Writer, all []model.PatchScheduleStatus) {
	table.Head(w, "NAME", "WINDOW", "NEXT", "OPTIONS", "+BY", "LAST")
	for _, s := range all {
		table.Row(w, cmp.Or(s.Name, "-"), s.Window, nextPatch(s), patch.ScheduleFlags(s.PatchSchedule), s.By, lastAttempt(s.Last))
	}
}

func lastAttempt(last *model.PatchAttempt) string {
	switch {
	case last == nil:
		return ""
	case last.Refusal != "":
		return table.Seconds(last.At) + ": refused: " + last.Refusal
	}
	return table.Seconds(last.At) + ": started run " + target.Short(last.Upgrade)
}
