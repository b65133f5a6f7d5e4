package runs

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/internal/helptext"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
)

// Flags defines the options of a run. An unset flag selects the server's default.
func Flags(f *pflag.FlagSet) func(*cobra.Command) (client.RunOptions, error) {
	deadline := cli.Duration(f, "deadline", time.Hour, "time limit for the turn of each member")
	probation := cli.Duration(f, "probation", 10*time.Second, "how long each member must stay healthy on the new version")
	soak := cli.Duration(f, "soak", 30*time.Minute, "how long a rollback stays possible after the last member, before the upgrade completes automatically (0: complete at once)")
	exclude := f.StringSlice("exclude", nil, "leave this member out, by name or id (repeatable; empty: none)")
	await := cli.Duration(f, "await", 0, "how long to wait for members that are down before the run fails with nothing changed")
	stall := cli.Duration(f, "stall", 2*time.Minute, "how long a migration may block other writes without progress, before it is paused")
	healthWait := cli.Duration(f, "health-wait", 0, "how long a new version of a service may take to become healthy (default: the manifest's timeout)")
	var o client.RunOptions
	f.Var(cli.OneOf(&o.OnFailure, "halt", "rollback"), "on-failure", "what to do when a member fails: halt, or rollback (all members)")
	f.StringVar(&o.MaxUnavailable, "max-unavailable", "",
		"the `NUMBER` or percentage that may be down at once: of a service's instances, up to its manifest's limit, or of observers")
	cli.SelectorVar(f, &o.On, "on", "only the `HOSTS` with these labels or names, such as env=staging or n1,n2 (not for theseusd)")
	f.StringSliceVar(&o.Ignore, "ignore", nil, "accept this soft finding, by `NAME` (repeatable); system upgrade check shows them")
	f.IntVar(&o.HoldAfter, "hold-after", 0, "pause after this number of members")
	f.BoolVar(&o.Hold, "hold", false, "do not complete automatically; a rollback stays possible until you run complete")
	f.BoolVar(&o.NoBackup, "no-backup", false, "skip the automatic backup before a minor or major upgrade, or a migration")
	f.Var(cli.OneOf(&o.Mode, model.ModeComplete, model.ModeBackground), "mode",
		"how to migrate data: complete (during the upgrade; Theseus's own data takes no other writes meanwhile) "+
			"or background (while the cluster serves; you must run complete at the end)")
	f.Int64Var(&o.Throttle, "throttle", 0, "maximum items per second for migrations (0: no limit)")
	f.BoolVar(&o.Force, "force", false, "retry a build that failed before")
	helptext.FlagGroup(f, "for each member", "deadline", "probation", "on", "exclude", "await", "hold-after",
		"on-failure", "health-wait", "max-unavailable")
	helptext.FlagGroup(f, "for data migrations", "mode", "throttle", "stall", "no-backup")
	helptext.FlagGroup(f, "for completion", "soak", "hold")
	helptext.FlagGroup(f, "to override checks", "ignore", "force")
	return func(c *cobra.Command) (client.RunOptions, error) {
		if !c.Flags().Changed("on-failure") {
			o.OnFailure = ""
		}
		if !c.Flags().Changed("mode") {
			o.Mode = ""
		}
		given := func(name string, value *time.Duration) *time.Duration {
			if !c.Flags().Changed(name) {
				return nil
			}
			return value
		}
		o.Await = given("await", await)
		o.Deadline = given("deadline", deadline)
		o.Probation = given("probation", probation)
		o.Soak = given("soak", soak)
		o.HealthWait = given("health-wait", healthWait)
		o.Stall = given("stall", stall)
		if c.Flags().Changed("exclude") {
			o.Exclude = append([]string{}, *exclude...)
		}
		if err := checkConflicts(o); err != nil {
			return o, cli.Usage(c, err)
		}
		return o, nil
	}
}

// checkConflicts rejects conflicting options before a package is uploaded.
func checkConflicts(o client.RunOptions) error {
	for _, one := range []struct {
		flag  string
		d     *time.Duration
		least time.Duration
	}{
		{"deadline", o.Deadline, time.Second}, {"probation", o.Probation, 0}, {"soak", o.Soak, 0},
		{"await", o.Await, 0}, {"stall", o.Stall, time.Second}, {"health-wait", o.HealthWait, time.Second},
	} {
		switch {
		case one.d == nil:
		case *one.d < 0:
			return fmt.Errorf("--%s %s is below 0", one.flag, *one.d)
		case *one.d < one.least || *one.d > 168*time.Hour:
			return fmt.Errorf("--%s %s is not between %s and 168h", one.flag, *one.d, one.least)
		}
	}
	if why := manifest.WrongUnavailable(o.MaxUnavailable); o.MaxUnavailable != "" && why != "" {
		return errors.New("--max-unavailable " + why)
	}
	const waits = "the upgrade waits for theseus system upgrade complete, with no time limit: omit one of the two flags"
	switch {
	case o.HoldAfter < 0:
		return fmt.Errorf("--hold-after %d is below 0", o.HoldAfter)
	case o.Throttle < 0:
		return fmt.Errorf("--throttle %d is below 0", o.Throttle)
	case o.Soak != nil && o.Hold:
		return errors.New("--soak has no effect with --hold: " + waits)
	case o.Soak != nil && o.Mode == model.ModeBackground:
		return errors.New("--soak has no effect with --mode background: " + waits)
	}
	return nil
}

// StartFlags defines Flags plus the scheduling flags.
func StartFlags(f *pflag.FlagSet) func(*cobra.Command) (client.RunOptions, error) {
	run := Flags(f)
	at := f.String("at", "", `when to start: 22:00 (its next occurrence), "2026-11-21 22:00" or RFC 3339`)
	window := f.String("window", "", `when members may be upgraded: "22:00-04:00", "Mon-Fri 22:00-04:00 Europe/Berlin"; separate several with ;`)
	helptext.FlagGroup(f, "for scheduling", "at", "window")
	return func(c *cobra.Command) (client.RunOptions, error) {
		o, err := run(c)
		if err != nil {
			return o, err
		}
		if err := schedule(&o, *at, *window, time.Now(), OwnZone); err != nil {
			return o, cli.Usage(c, err)
		}
		return o, nil
	}
}
