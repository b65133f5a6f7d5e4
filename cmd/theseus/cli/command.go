package cli

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
)

// flags holds the global flags.
type flags struct {
	endpoint string
	context  string
	ca       string
	insecure bool
	output   string
	via      string
}

// Group returns a command that only holds subcommands. Run alone, it prints its help.
func Group(name, short string, members ...*cobra.Command) *cobra.Command {
	c := &cobra.Command{Use: name, Short: short, Args: cobra.ArbitraryArgs}
	c.RunE = func(c *cobra.Command, args []string) error {
		if len(args) > 0 {
			return Usage(c, Unknown(c, args[0]))
		}
		return c.Help()
	}
	c.AddCommand(members...)
	return c
}

// Leaf returns a command that takes between least and most arguments.
func Leaf(use, short string, least, most int, run func(c *cobra.Command, args []string) error) *cobra.Command {
	return &cobra.Command{Use: use, Short: short, RunE: run, DisableFlagsInUseLine: true, Args: between(least, most)}
}

// between checks the number of a command's arguments.
func between(least, most int) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		if len(args) > most {
			return Usage(c, fmt.Errorf("unexpected argument %.70q%s; usage: %s", args[most], CommaHint(c, args), c.UseLine()))
		}
		if len(args) < least {
			return Usage(c, fmt.Errorf("usage: %s", c.UseLine()))
		}
		return nil
	}
}

// usageError is an error in the command line.
type usageError struct {
	path string
	err  error
}

// Usage returns a usage error. If err concerns a flag set from the environment, it names the variable.
func Usage(c *cobra.Command, err error) error {
	if names := ofEnvironment(c, err.Error()); len(names) > 0 {
		err = fmt.Errorf("%w; the value comes from %s", err, strings.Join(names, ", "))
	}
	return &usageError{c.CommandPath(), err}
}

// UsageOf returns a usage error that refers to the help of the command at path.
func UsageOf(path string, err error) error { return &usageError{path, err} }

// IsUsage reports whether err is a usage error.
func IsUsage(err error) bool { return as[*usageError](err) }

func (e *usageError) Error() string {
	return fmt.Sprintf("%v (%s --help shows the usage)", e.err, e.path)
}

func (e *usageError) Unwrap() error { return e.err }

// Govern sets up the root command: global flags, their variables, and the checks common to all commands.
func (a *App) Govern(root *cobra.Command) {
	root.Long = root.Short + ".\n\n" + environmentHelp + "\nExit codes:\n" + exitHelp()
	root.Version = a.Version
	root.SetVersionTemplate("theseus {{.Version}}\n")
	root.SilenceErrors, root.SilenceUsage = true, true
	root.SetFlagErrorFunc(func(c *cobra.Command, err error) error { return Usage(c, unknownFlag(c, err)) })
	root.SetUsageFunc(a.usage)
	f := root.PersistentFlags()
	f.StringVarP(&a.flags.endpoint, "endpoint", "E", "", "URL of any member")
	f.StringVar(&a.flags.context, "context", "", "name of a context saved by 'theseus login' (default: the current one, unless an endpoint is given)")
	f.StringVar(&a.flags.ca, "ca-cert", "", "file with the CA certificate of the cluster")
	f.BoolVarP(&a.flags.insecure, "insecure", "k", false, "accept any certificate")
	f.StringVarP(&a.flags.output, "output", "o", "", "json, yaml, table, wide (more columns) or name (names only); default: table on a terminal, else json")
	f.StringVar(&a.flags.output, "format", "", "alias for --output")
	f.StringVar(&a.flags.via, "via", "", "send the request to this member, by name or id; its address is looked up through the endpoint")
	root.PersistentPreRunE = func(c *cobra.Command, _ []string) error {
		if err := FromEnvironment(c, a.Env); err != nil {
			return err
		}
		if err := a.refuseEmptySelection(c); err != nil {
			return err
		}
		return a.checkGlobalFlags(c)
	}
	root.InitDefaultCompletionCmd()
	nameVariables(root)
}
