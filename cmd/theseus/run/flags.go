package run

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/internal/helptext"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/spec"
)

// OptionReader returns the options that a command's flags give. An unset flag selects the server's default.
type OptionReader func(*cobra.Command) (client.RunOptions, error)

// Flags defines the options of an upgrade or a restart that begins at once.
func Flags(f *pflag.FlagSet) OptionReader { return upgradeFlags(f, false) }

// StartFlags defines Flags plus the scheduling flags.
func StartFlags(f *pflag.FlagSet) OptionReader { return upgradeFlags(f, true) }

// ReturnFlagNames names the few options of a return to an earlier release.
func ReturnFlagNames() []string { return []string{"on", "exclude", "probation", "soak"} }

// ReturnFlags defines them.
func ReturnFlags(f *pflag.FlagSet) OptionReader {
	var options []option.Option
	for _, o := range option.Table {
		if slices.Contains(ReturnFlagNames(), o.Flag) {
			defineFlag(f, o, "with --to: "+o.Help)
			options = append(options, o)
		}
	}
	return readerOf(f, options)
}

func upgradeFlags(f *pflag.FlagSet, scheduling bool) OptionReader {
	var options []option.Option
	for _, o := range option.Table {
		if o.Group == option.Scheduling && !scheduling {
			continue
		}
		if o.For(option.SelfUpgrade) || o.For(option.ServiceUpgrade) {
			defineFlag(f, o, o.Help)
			options = append(options, o)
		}
	}
	return readerOf(f, options)
}

// HostFlags defines all options, and hides those that have no effect on a patch, an undo or a reboot, as noun says.
func HostFlags(f *pflag.FlagSet, noun string) OptionReader {
	for _, o := range option.Table {
		defineFlag(f, o, cmp.Or(o.HostHelp, o.Help))
		f.Lookup(o.Flag).Hidden = !o.For(noun)
	}
	return readerOf(f, option.Table)
}

func defineFlag(f *pflag.FlagSet, o option.Option, help string) {
	switch o.Type {
	case option.Switch, option.Waiver:
		f.Bool(o.Flag, false, help)
	case option.Number:
		f.Int64(o.Flag, 0, help)
	case option.Duration:
		cli.Duration(f, o.Flag, o.Default, help)
	case option.Choice:
		f.Var(cli.OneOf(new(string), o.Choices...), o.Flag, help)
	case option.Selector:
		cli.SelectorVar(f, new(string), o.Flag, help)
	case option.Label:
		cli.LabelNameVar(f, new(string), o.Flag, help)
	case option.List:
		f.StringSlice(o.Flag, nil, help)
	default:
		f.String(o.Flag, "", help)
	}
	helptext.FlagGroup(f, o.Group, o.Flag)
}

func readerOf(f *pflag.FlagSet, options []option.Option) OptionReader {
	return func(c *cobra.Command) (o client.RunOptions, err error) {
		values, err := checkedValues(f, options)
		if err != nil {
			return o, cli.Usage(c, err)
		}
		values.Fill(&o)
		o.NoBackup = values["backup"] != nil
		if err := checkConflicts(o); err != nil {
			return o, cli.Usage(c, err)
		}
		if err := schedule(&o, values.Text("at"), values.Text("window"), time.Now(), OwnZone); err != nil {
			return o, cli.Usage(c, err)
		}
		return o, nil
	}
}

// checkedValues returns the options whose flags are set. It finds a wrong value before a package is uploaded.
func checkedValues(f *pflag.FlagSet, options []option.Option) (option.Values, error) {
	values := option.Values{}
	for _, o := range options {
		flag := f.Lookup(o.Flag)
		text := flag.Value.String()
		isOff := flag.Value.Type() == "bool" && text == "false"
		switch {
		case !flag.Changed, isOff, text == "":
		case o.Type == option.List:
			values[o.Name] = append([]string{}, flag.Value.(pflag.SliceValue).GetSlice()...)
		case o.Type == option.Waiver:
			values[o.Name] = []string{"none"}
		default:
			if o.Type == option.Duration {
				text = timetext.InHours(text)
			}
			if err := spec.CheckOption(o, text); err != nil {
				return nil, fmt.Errorf("--%s %w", o.Flag, err)
			}
			values[o.Name] = []string{text}
		}
	}
	return values, nil
}

func checkConflicts(o client.RunOptions) error {
	const waits = "the upgrade waits for theseus system upgrade complete, with no time limit: omit one of the two flags"
	switch {
	case o.Soak != nil && o.Hold:
		return errors.New("--soak has no effect with --hold: " + waits)
	case o.Soak != nil && o.Mode == model.ModeBackground:
		return errors.New("--soak has no effect with --mode background: " + waits)
	case o.RequireApproval && o.First == "":
		return errors.New("--require-approval needs --first, which names the hosts that need no approval")
	case o.Bake != nil && o.First == "":
		return errors.New("--bake needs --first, which names the hosts that bake")
	}
	return nil
}
