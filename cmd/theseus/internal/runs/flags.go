package runs

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/internal/helptext"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/internal/runoption"
	"github.com/theseusd/theseus/internal/runoption/optiontext"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// OptionReader returns the options that a command's flags give. An unset flag selects the server's default.
type OptionReader func(*cobra.Command) (client.RunOptions, error)

// Flags defines the options of an upgrade or a restart that begins at once.
func Flags(f *pflag.FlagSet) OptionReader { return upgradeFlags(f, false) }

// StartFlags defines Flags plus the scheduling flags.
func StartFlags(f *pflag.FlagSet) OptionReader { return upgradeFlags(f, true) }

func upgradeFlags(f *pflag.FlagSet, scheduling bool) OptionReader {
	var options []runoption.Option
	for _, o := range runoption.Table {
		if o.Group == runoption.Scheduling && !scheduling {
			continue
		}
		if o.For(runoption.SelfUpgrade) || o.For(runoption.ServiceUpgrade) {
			defineFlag(f, o, o.Help)
			options = append(options, o)
		}
	}
	return readerOf(f, options)
}

// HostFlags defines all options, and hides those that have no effect on a patch, an undo or a reboot, as noun says.
func HostFlags(f *pflag.FlagSet, noun string) OptionReader {
	for _, o := range runoption.Table {
		defineFlag(f, o, cmp.Or(o.HostHelp, o.Help))
		f.Lookup(o.Flag).Hidden = !o.For(noun)
	}
	return readerOf(f, runoption.Table)
}

func defineFlag(f *pflag.FlagSet, o runoption.Option, help string) {
	switch o.Type {
	case runoption.Switch, runoption.Waiver:
		f.Bool(o.Flag, false, help)
	case runoption.Number:
		f.Int64(o.Flag, 0, help)
	case runoption.Duration:
		cli.Duration(f, o.Flag, o.Default, help)
	case runoption.Choice:
		f.Var(cli.OneOf(new(string), o.Choices...), o.Flag, help)
	case runoption.Selector:
		cli.SelectorVar(f, new(string), o.Flag, help)
	case runoption.Label:
		cli.LabelNameVar(f, new(string), o.Flag, help)
	case runoption.List:
		f.StringSlice(o.Flag, nil, help)
	default:
		f.String(o.Flag, "", help)
	}
	helptext.FlagGroup(f, o.Group, o.Flag)
}

func readerOf(f *pflag.FlagSet, options []runoption.Option) OptionReader {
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
func checkedValues(f *pflag.FlagSet, options []runoption.Option) (runoption.Values, error) {
	values := runoption.Values{}
	for _, o := range options {
		flag := f.Lookup(o.Flag)
		text := flag.Value.String()
		isOff := flag.Value.Type() == "bool" && text == "false"
		switch {
		case !flag.Changed, isOff, text == "":
		case o.Type == runoption.List:
			values[o.Name] = append([]string{}, flag.Value.(pflag.SliceValue).GetSlice()...)
		case o.Type == runoption.Waiver:
			values[o.Name] = []string{"none"}
		default:
			if o.Type == runoption.Duration {
				text = timetext.InHours(text)
			}
			if err := optiontext.CheckOption(o, text); err != nil {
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
