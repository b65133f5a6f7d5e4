package setup

import (
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
)

// ContextCommand returns `theseus context`.
func ContextCommand(a *cli.App) *cobra.Command {
	list := cli.Leaf("list", "List the saved contexts", 0, 0, func(c *cobra.Command, _ []string) error {
		book, err := cli.ReadContexts(cli.ContextsPath(a.Env))
		if err != nil {
			return err
		}
		current, variable := a.Current(book)
		if current == "" && variable != "" {
			a.Tell(nil, "%s is set: commands use %s instead of these contexts", variable, a.Env(variable))
		}
		return cli.ShowValue(a, c, shownOf(book, current), table.Of(contextList))
	})
	use := cli.Leaf("use NAME", "Set the current context", 1, 1, func(_ *cobra.Command, args []string) error {
		chosen, err := changeContext(a, args[0], func(b *cli.Contexts) { b.Current = args[0] })
		if unused := a.Unused(chosen); err == nil && unused != "" {
			return a.Tell(nil, "%s is the current context, but %s", chosen.Name, unused)
		}
		return a.Tell(err, "using %s", chosen.Name)
	})
	forget := cli.Leaf("delete NAME", "Delete a context; its token stays valid until it expires", 1, 1, func(_ *cobra.Command, args []string) error {
		_, err := changeContext(a, args[0], func(b *cli.Contexts) { b.Delete(args[0]) })
		return a.Tell(err, "deleted context %s", args[0])
	})
	list.Example, use.Example, forget.Example = "  theseus context list", "  theseus context use prod", "  theseus context delete prod"
	return cli.Offline(cli.Group("context", "Manage contexts: saved logins to clusters", list, use, forget))
}

// changeContext applies do for an existing context, saves the file, and returns the context's previous value.
func changeContext(a *cli.App, name string, do func(*cli.Contexts)) (was cli.Login, err error) {
	err = cli.ChangeContexts(cli.ContextsPath(a.Env), func(b *cli.Contexts) error {
		known, err := b.Named(name)
		if err != nil {
			return err
		}
		was = *known
		do(b)
		return nil
	})
	return was, err
}

// contextRow is a context without its token.
type contextRow struct {
	Name      string   `json:"name"`
	Current   bool     `json:"current"`
	User      string   `json:"user"`
	Expires   string   `json:"expires"`
	Endpoints []string `json:"endpoints"`
}

func shownOf(b cli.Contexts, current string) []contextRow {
	all := []contextRow{}
	for _, c := range b.Contexts {
		all = append(all, contextRow{c.Name, c.Name == current, c.User, c.Expires, c.Endpoints})
	}
	return all
}

func contextList(w io.Writer, all []contextRow) {
	table.Head(w, "NAME", "CURRENT", "USER", "EXPIRES", "ENDPOINTS")
	for _, c := range all {
		table.Row(w, c.Name, table.Yes(c.Current), c.User, c.Expires, strings.Join(c.Endpoints, " "))
	}
}
