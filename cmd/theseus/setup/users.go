package setup

import (
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

// roles lists the roles for the help text.
const roles = "viewer, operator or admin"

// UsersCommand returns `theseus users`.
func UsersCommand(a *cli.App) *cobra.Command {
	return cli.Group("users", "Manage users, roles, passwords and tokens",
		a.Reader("list", "List the users", table.Of(userList), "users"),
		cli.Leaf("show NAME", "Show a user", 1, 1, func(c *cobra.Command, args []string) error {
			return a.Read(c, table.Record, client.Path("users", args[0]))
		}),
		createCommand(a),
		cli.Leaf("set-role NAME ROLE", "Give a user another role: "+roles, 2, 2, func(c *cobra.Command, args []string) error {
			return a.Write(c, "PUT", client.Path("users", args[0]), map[string]any{"Name": args[0], "Roles": args[1:]}, "%s has the role %s", args[0], args[1])
		}),
		passwordCommand(a),
		cli.Leaf("destroy NAME", "Delete a user, with the user's tokens", 1, 1, func(c *cobra.Command, args []string) error {
			return a.Write(c, "DELETE", client.Path("users", args[0]), nil, "deleted user %s", args[0])
		}),
		tokenCommand(a),
		cli.Leaf("tokens NAME", "List a user's valid tokens", 1, 1, func(c *cobra.Command, args []string) error {
			return a.Read(c, table.Of(tokenList), client.Path("users", args[0], "tokens"))
		}),
		cli.Leaf("revoke NAME ID", "Revoke a user's token and all tokens created with it", 2, 2, func(c *cobra.Command, args []string) error {
			return a.Write(c, "DELETE", client.Path("users", args[0], "tokens", args[1]), nil, "revoked token %s of %s", args[1], args[0])
		}))
}

const passwordHelp = "\n\nThe password is read from a prompt, or from the first line of stdin. It needs at least 8 characters."

func createCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("create NAME", "Create a user", 1, 1, nil)
	c.Long = c.Short + "." + passwordHelp
	role := c.Flags().String("role", "viewer", "role of the user: "+roles)
	c.RunE = func(c *cobra.Command, args []string) error {
		password, err := a.Secret(c.Context(), "Password of "+args[0])
		if err != nil {
			return err
		}
		body := map[string]any{"Name": args[0], "Roles": []string{*role}, "Password": password}
		return a.Write(c, "POST", client.Path("users"), body, "created user %s with the role %s", args[0], *role)
	}
	return c
}

func passwordCommand(a *cli.App) *cobra.Command {
	var local bool
	c := cli.Leaf("password NAME", "Change a user's password and revoke the user's tokens", 1, 1, func(c *cobra.Command, args []string) error {
		if local && args[0] != "admin" {
			return cli.Usage(c, errors.New("--local sets only the password of admin, who can then set the others"))
		}
		with := a.With
		if local {
			with = a.WithLocal
		}
		password, err := a.Secret(c.Context(), "New password of "+args[0])
		if err != nil {
			return err
		}
		body := map[string]string{"Password": password}
		return with(c, func(api *client.Client) error {
			_, err := api.Write(c.Context(), "PUT", client.Path("users", args[0], "password"), body, nil)
			return a.Tell(err, "changed the password of %s; the user's tokens were revoked", args[0])
		})
	})
	c.Flags().BoolVar(&local, "local", false, "as root on a voter, replace a lost password of admin; ignores every login and context")
	c.Long = c.Short + "." + passwordHelp
	return c
}

func tokenCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("token NAME", "Create and print a token for yourself or, as an admin, for any user", 1, 1, nil)
	c.Long = c.Short + ".\n\nGive it to a program as THESEUS_TOKEN. " +
		"Your own token, if created with another, does not outlive it.\n" +
		"A token for another user has that user's role, and does not end with your login."
	ttl := cli.Duration(c.Flags(), "ttl", 8*time.Hour, "how long the token is valid, 30 days at most")
	role := c.Flags().String("role", "", "role of the token, if lower than the user's: "+roles)
	c.RunE = func(c *cobra.Command, args []string) error {
		if *ttl < time.Second {
			return cli.Usage(c, fmt.Errorf("ttl %s: expected at least 1s", *ttl))
		}
		query := url.Values{"ttl": {strconv.Itoa(int(*ttl / time.Second))}}
		if *role != "" {
			query.Set("role", *role)
		}
		return a.With(c, func(api *client.Client) error {
			var made struct{ Token string }
			if _, err := api.Read(c.Context(), client.Path("users", args[0], "token"), query, &made); err != nil {
				return err
			}
			_, err := fmt.Fprintln(a.Stdout, table.Printable(made.Token))
			return err
		})
	}
	return c
}

func userList(w io.Writer, all []model.Account) {
	table.Head(w, "NAME", "ROLE")
	for _, u := range all {
		table.Row(w, u.Name, strings.Join(u.Roles, ", "))
	}
}

func tokenList(w io.Writer, all []model.TokenInfo) {
	table.Head(w, "ID", "ROLE", "MADE", "EXPIRES", "MADE WITH")
	for _, t := range all {
		table.Row(w, t.ID, t.Role, t.Made, t.Expires, t.Parent)
	}
}
