package main

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
)

const members = "system/consensus/peers"

// nameCompletions returns the commands whose first argument is an object's name, with the API paths that list the
// names.
func nameCompletions() map[string][]string {
	return map[string][]string{
		members: {"system ha remove", "system ha transfer", "system ha safe-to-stop", "host reboot", "host label",
			"system ha role", "host give-up", "host maintenance enter", "host maintenance exit"},
		"system/consensus/tokens": {"system ha join-tokens revoke"},
		"system/upgrade/history":  {"system upgrade history", "system upgrade receipt"},
		"runs":                    {"run show", "run why", "run pause", "run resume", "run stop", "run receipt"},
		"jobs":                    {"jobs show", "jobs log", "jobs cancel", "jobs pause", "jobs resume", "jobs pace"},
		"profiles":                {"profiles show", "profiles get", "profiles set", "profiles params", "profiles destroy"},
		"users":                   {"users show", "users set-role", "users password", "users token", "users tokens", "users revoke", "users destroy"},
		"backups":                 {"backup get", "backup remove"},
	}
}

// complete sets up shell completion of names from the cluster.
func complete(a *cli.App, root *cobra.Command) {
	for path, commands := range nameCompletions() {
		for _, words := range commands {
			c, _, _ := root.Find(strings.Fields(words)) // a test checks that each command exists
			c.ValidArgsFunction = first(a.Names(path))
		}
	}
	byMember(a, root)
}

// first completes the first argument alone.
func first(names cobra.CompletionFunc) cobra.CompletionFunc {
	return func(c *cobra.Command, args []string, typed string) ([]cobra.Completion, cobra.ShellCompDirective) {
		if len(args) > 0 {
			return nil, cobra.ShellCompDirectiveDefault
		}
		return names(c, args, typed)
	}
}

// byMember completes the flags that name members.
func byMember(a *cli.App, c *cobra.Command) {
	for _, flag := range []string{"via", "exclude"} {
		if c.LocalNonPersistentFlags().Lookup(flag) != nil || !c.HasParent() && c.PersistentFlags().Lookup(flag) != nil {
			c.RegisterFlagCompletionFunc(flag, a.Names(members)) // fails for commands without this flag, which is fine
		}
	}
	for _, sub := range c.Commands() {
		byMember(a, sub)
	}
}
