package upgrade

import (
	"cmp"
	"encoding/json"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/timetext"
	"github.com/theseusd/theseus/model"
)

// PatchScheduleCommand returns `theseus host schedule`.
func PatchScheduleCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("schedule [WINDOW | off]", "Show, set or remove the window in which the cluster patches itself", 0, math.MaxInt, nil)
	c.Long = c.Short + `.

One patch starts each time the window opens, such as "Sun 02:00-05:00". If the window closes, the
current host finishes, and the others follow in the next one. A window without a time zone gets
that of this machine. theseus notify sends the result, or the reason why nothing was done.

The patch gets the options given here, which replace the earlier ones. If it is refused, or fails
before any host's turn, it is tried again while the window is open.`
	all := pflag.NewFlagSet("", pflag.ContinueOnError)
	orderOf, options := patchFlags(all), hostRunFlags(all)
	var names []string
	all.VisitAll(func(f *pflag.Flag) {
		if !f.Hidden && f.Name != "window" {
			c.Flags().AddFlag(f)
			names = append(names, f.Name)
		}
	})
	c.RunE = func(c *cobra.Command, args []string) error {
		text := strings.Join(args, " ") // a window need not be quoted
		if text == "" || text == "off" {
			if err := cli.Without(c, "without a window", names...); err != nil {
				return err
			}
		}
		switch {
		case len(args) == 0:
			return a.With(c, func(api *client.Client) error {
				status, err := api.PatchSchedule(c.Context())
				if err != nil {
					return err
				}
				return showPatchSchedule(a, c, api, status, a.Show)
			})
		case text == "off":
			return a.With(c, func(api *client.Client) error {
				return a.Tell(api.RemovePatchSchedule(c.Context()), "there is no patch schedule now; a patch that has started continues")
			})
		}
		window, err := inZone(text, ownZone)
		if err != nil {
			return cli.Usage(c, err)
		}
		o, err := options(c)
		if err != nil {
			return err
		}
		return a.With(c, func(api *client.Client) error {
			status, err := api.SetPatchSchedule(c.Context(), patchSchedule(window, orderOf(nil), o))
			if err != nil {
				return cli.Misread(c, err)
			}
			dryRun := strings.TrimSpace("theseus host patch --dry-run " + scheduleFlags(status.PatchSchedule))
			return a.Tell(showPatchSchedule(a, c, api, status, a.ShowChanged), "`%s` shows whether this patch could start now", dryRun)
		})
	}
	return c
}

func patchSchedule(window string, order model.HostRun, o client.RunOptions) model.PatchSchedule {
	s := model.PatchSchedule{Window: window, Security: order.Security,
		NoReboot: order.Reboot == model.RebootNever, RestartOthers: order.RestartOthers}
	text := func(d *time.Duration) string {
		if d == nil {
			return ""
		}
		return timetext.Span(*d)
	}
	if o.Said() {
		s.Options = &model.PatchOptions{Deadline: text(o.Deadline), Probation: text(o.Probation), HealthWait: text(o.HealthWait),
			Await: text(o.Await), HoldAfter: o.HoldAfter, Exclude: o.Exclude, Ignore: o.Ignore}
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
	if err := show(c, raw, patchScheduleTable); err != nil {
		return err
	}
	all, err := api.Hosts(c.Context())
	if err != nil {
		return a.Tell(nil, "warning: could not check that every host is enabled (%v): see `theseus host list`", err)
	}
	excluded := cmp.Or(status.Options, &model.PatchOptions{}).Exclude
	var disabled []string
	for _, h := range all {
		if !h.Enabled && !h.Offline && !slices.Contains(excluded, h.Name) {
			disabled = append(disabled, h.Name)
		}
	}
	if len(disabled) == 0 {
		return nil
	}
	return a.Tell(nil, "warning: the patch is refused while a host is not enabled: run `sudo theseus host enable` on %s", strings.Join(disabled, ", "))
}

func patchScheduleTable(w io.Writer, raw json.RawMessage) error {
	s, err := table.Decode[model.PatchScheduleStatus](raw)
	if err != nil {
		return err
	}
	table.Row(w, "window", s.Window)
	table.Row(w, "only security", table.Yes(s.Security))
	table.Optional(w, "options", scheduleFlags(s.PatchSchedule))
	table.Row(w, "set by", s.By)
	table.Row(w, "next", table.Seconds(s.Next))
	if last := s.Last; last != nil && last.Refusal != "" {
		table.Said(w, "last", table.Seconds(last.At)+": refused: "+last.Refusal)
	} else if last != nil {
		table.Said(w, "last", table.Seconds(last.At)+": started; `theseus system upgrade history` has the result")
	}
	return nil
}

// scheduleFlags returns the flags of `theseus host patch` that give a schedule's options.
func scheduleFlags(s model.PatchSchedule) string {
	o := cmp.Or(s.Options, &model.PatchOptions{})
	var flags []string
	for flag, value := range map[string]string{
		"--deadline": o.Deadline, "--probation": o.Probation, "--health-wait": o.HealthWait, "--await": o.Await,
		"--exclude": strings.Join(o.Exclude, ","), "--ignore": strings.Join(o.Ignore, ","),
	} {
		if value != "" {
			flags = append(flags, flag+" "+value)
		}
	}
	for flag, set := range map[string]bool{
		"--security": s.Security, "--no-reboot": s.NoReboot, "--restart-others": s.RestartOthers,
		"--hold-after " + strconv.Itoa(o.HoldAfter): o.HoldAfter > 0,
	} {
		if set {
			flags = append(flags, flag)
		}
	}
	slices.Sort(flags)
	return strings.Join(flags, " ")
}
