package cli

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model/target"
)

// Reader returns a command without arguments that prints the resource at path.
func (a *App) Reader(name, short string, t table.Rows, path string) *cobra.Command {
	return Leaf(name, short, 0, 0, func(c *cobra.Command, _ []string) error { return a.Read(c, t, path) })
}

// Read prints the resource at path.
func (a *App) Read(c *cobra.Command, t table.Rows, path string) error {
	return a.With(c, func(api *client.Client) error {
		var raw json.RawMessage
		if _, err := api.Read(c.Context(), path, nil, &raw); err != nil {
			return err
		}
		return a.Show(c, raw, t)
	})
}

// With validates the flags and calls do with a client.
func (a *App) With(c *cobra.Command, do func(*client.Client) error) error {
	if _, err := a.Format(c); err != nil {
		return err
	}
	api, err := a.dial(c.Context())
	if err != nil {
		return err
	}
	defer api.Close()
	return do(api.ForUpgrade(a.upgrade))
}

// TakeUpgrade lets a command without arguments take the name of an upgrade. The client of With is then bound to that upgrade.
func (a *App) TakeUpgrade(c *cobra.Command) *cobra.Command {
	c.Use += " [NAME[@VERSION]]"
	c.Args = func(c *cobra.Command, args []string) error {
		if err := between(0, 1)(c, args); err != nil || len(args) == 0 {
			return err
		}
		if !target.Valid(args[0]) {
			return Usage(c, fmt.Errorf("%.70q does not name an upgrade: give the name of its package, as in shop or shop@1.4.2", args[0]))
		}
		a.upgrade = args[0]
		return nil
	}
	return c
}

// WithGuards is like With for a command that can take hosts or versions out from under a guard. The cluster's warnings
// follow the command's result, or precede its error if only a later request has failed.
func (a *App) WithGuards(c *cobra.Command, do func(*client.Client) error) error {
	var warnings []string
	note := func(warning string) { warnings = append(warnings, "warning: "+warning) }
	err := a.With(c, func(api *client.Client) error { return do(api.WithWarnings(note)) })
	a.TellAll(warnings)
	return err
}

// Tell writes a message to stderr if err is nil. It returns err.
func (a *App) Tell(err error, format string, args ...any) error {
	if err == nil {
		fmt.Fprintln(a.Stderr, table.Printable(fmt.Sprintf(format, args...)))
	}
	return err
}

// Write sends a change to path, and prints the message done if it succeeds.
func (a *App) Write(c *cobra.Command, method, path string, body any, done string, args ...any) error {
	return a.With(c, func(api *client.Client) error {
		_, err := api.Write(c.Context(), method, path, body, nil)
		return a.Tell(err, done, args...)
	})
}
