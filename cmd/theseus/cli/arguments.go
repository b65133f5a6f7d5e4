package cli

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/model"
)

// Unknown returns the error for an unknown command, with suggestions.
func Unknown(c *cobra.Command, word string) error {
	c.SuggestionsMinimumDistance = 2
	near := c.SuggestionsFor(word)
	if len(near) == 0 {
		near = commandsNamed(c.Root(), word)
	}
	return errors.New(fmt.Sprintf("unknown command %q", word) + didYouMean(near))
}

func didYouMean(near []string) string {
	if len(near) == 0 {
		return ""
	}
	return "; did you mean " + strings.Join(near, " or ") + "?"
}

// commandsNamed returns the full paths of the commands below c that have this name.
func commandsNamed(c *cobra.Command, name string) (all []string) {
	for _, sub := range c.Commands() {
		if sub.Name() == name && !sub.Hidden {
			all = append(all, sub.CommandPath())
		}
		all = append(all, commandsNamed(sub, name)...)
	}
	return all
}

// unknownFlag adds a suggestion to an unknown-flag error.
func unknownFlag(c *cobra.Command, err error) error {
	var none *pflag.NotExistError
	if !errors.As(err, &none) || len(none.GetSpecifiedName()) < 2 {
		return err
	}
	names := &cobra.Command{SuggestionsMinimumDistance: 2} // cobra can only suggest command names, so treat the flags as commands
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if len(f.Name) > 2 { // skip shorter names, which would be suggested for every typo
			names.AddCommand(&cobra.Command{Use: f.Name, Run: func(*cobra.Command, []string) {}})
		}
	})
	near := names.SuggestionsFor(none.GetSpecifiedName())
	for i := range near {
		near[i] = "--" + near[i]
	}
	return fmt.Errorf("%w%s", err, didYouMean(near))
}

// Misread turns a server's rejection of a malformed request into a usage error.
func Misread(c *cobra.Command, err error) error {
	if answer, ok := errors.AsType[*model.Error](err); ok && answer.Code == http.StatusBadRequest {
		return Usage(c, errors.New(strings.Join(answer.Messages, "; ")))
	}
	return err
}

// Typed reports whether a flag was given on the command line, rather than only in the environment.
func Typed(c *cobra.Command, name string) bool {
	f := c.Flags().Lookup(name)
	return f != nil && f.Changed && f.Annotations[fromVariable] == nil
}

// Without rejects flags on the command line that would have no effect, and gives the reason.
func Without(c *cobra.Command, why string, names ...string) error {
	for _, name := range names {
		if Typed(c, name) {
			return Usage(c, fmt.Errorf("--%s has no effect %s", name, why))
		}
	}
	return nil
}

// checkGlobalFlags rejects global flags that are empty or have no effect.
func (a *App) checkGlobalFlags(c *cobra.Command) error {
	if _, err := a.Format(c); err != nil {
		return err
	}
	var empty error
	c.Flags().Visit(func(f *pflag.Flag) {
		if f.Value.Type() == "string" && f.Value.String() == "" {
			empty = Usage(c, fmt.Errorf("--%s is empty: give it a value or leave it out", f.Name))
		}
	})
	if empty != nil {
		return empty
	}
	if Typed(c, "insecure") {
		if err := Without(c, "with --insecure, which accepts any certificate", "ca-cert"); err != nil {
			return err
		}
	}
	if Typed(c, "context") {
		if err := Without(c, "with --context, which sets the endpoints", "endpoint"); err != nil {
			return err
		}
	} else if Typed(c, "endpoint") {
		a.flags.context = "" // the value came from the environment
	}
	if Typed(c, "output") && c.Flags().Lookup("output").Value == c.Flags().Lookup("format").Value {
		if err := Without(c, "with --output, which is the same option", "format"); err != nil {
			return err
		}
	}
	for parent := c; parent != nil; parent = parent.Parent() {
		if parent.Annotations[offlineAnnotation] != "" {
			return Without(c, "with "+c.CommandPath()+", which needs no member", "endpoint", "context", "via", "insecure", "ca-cert")
		}
	}
	return nil
}

// offlineAnnotation annotates a command that, like its subcommands, contacts no member.
const offlineAnnotation = "asks nobody"

// Offline marks a command and its subcommands as contacting no member.
func Offline(c *cobra.Command) *cobra.Command {
	c.Annotations = map[string]string{offlineAnnotation: "true"}
	return c
}
