package admin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/setup"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// The code in ha*.go implements the commands for the members: `theseus system ha`, `restart` and `keys`.

// HACommand returns `theseus system ha`.
func HACommand(a *cli.App) *cobra.Command {
	return cli.Group("ha", "Manage the members, the leader and the CA",
		a.Reader("state", "Show the member's own role in the cluster", table.Record, "system/consensus/state"),
		peersCommand(a),
		memberReader(a, "leader", "Print the leader's name (its id with -o json)", "system/consensus/leader"),
		memberReader(a, "active", "Print the active member's name (its id with -o json)", "system/consensus/active"),
		memberReader(a, "id", "Print the name of the member at the endpoint (its id with -o json)", "system/consensus/id"),
		a.Reader("dump", "Show the member's own role in the cluster, and every member", table.Record, "system/consensus/fullstate"),
		failOverSafeCommand(a), safeToStopCommand(a), joinTokenCommand(a), joinTokensCommand(a), removeCommand(a), transferCommand(a),
		roleCommand(a), caCommand(a), changeCommand(a, "rotate-ca", "Create a new CA for the API, to replace the current one", "rotate",
			"created a new CA for the API. Give it to every client (theseus system ha ca --pem), then run: theseus system ha retire-ca"),
		changeCommand(a, "retire-ca", "Retire the current CA of the API: clients need the new one from now on", "retire",
			"retired the CA of the API; the new one signs from now on. Earlier join tokens are revoked: create new ones with theseus system ha join-token"))
}

func peersCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("peers", "List the members", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			var raw json.RawMessage
			if _, err := api.Read(c.Context(), "system/consensus/peers", nil, &raw); err != nil {
				return err
			}
			all, err := table.Decode[[]model.Peer](raw)
			if err != nil {
				return err
			}
			a.Remember(all)
			return a.Show(c, raw, table.Of(peers))
		})
	})
}

func peers(w io.Writer, all []model.Peer) {
	slices.SortStableFunc(all, func(a, b model.Peer) int { return natural.Compare(a.Name, b.Name) })
	table.Head(w, "NAME", "+ID", "API", "+RAFT", "VERSION", "+IMAGE", "VOTER", "LEADER", "APPLIED", "OFFLINE")
	for _, p := range all {
		table.Row(w, p.Name, p.ConsensusID, p.ApiUrl, p.ConsensusAddr, p.Version, table.Short(p.Image), table.Yes(p.Voter), table.Yes(p.Leader),
			strconv.FormatUint(p.Applied, 10), table.Yes(p.Offline))
	}
	for _, p := range all {
		if p.Reason != "" {
			table.Row(w, p.Name+": "+p.Reason)
		}
	}
}

// memberReader shows the member whose ID the API returns at path. Programs written for Digital Rebar expect
// the ID.
func memberReader(a *cli.App, name, short, path string) *cobra.Command {
	return cli.Leaf(name, short, 0, 0, func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			var raw json.RawMessage
			if _, err := api.Read(c.Context(), path, nil, &raw); err != nil {
				return err
			}
			return a.Show(c, raw, func(w io.Writer, _ json.RawMessage) error {
				id, err := table.Decode[string](raw)
				if err != nil {
					return err
				}
				var all []model.Peer
				if _, err := api.Read(c.Context(), "system/consensus/peers", nil, &all); err != nil {
					return err
				}
				if i := slices.IndexFunc(all, func(p model.Peer) bool { return p.ConsensusID == id }); i >= 0 {
					id = cmp.Or(all[i].Name, id)
				}
				table.Row(w, id)
				return nil
			})
		})
	})
}

func failOverSafeCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("fail-over-safe [DURATION]", "Report whether another member could take over from the leader at once", 0, 1, nil)
	c.Aliases = []string{"failOverSafe"} // Digital Rebar's name
	c.Long = c.Short + ".\n\nDURATION, from 50ms to 5s, is how long another voter may take to catch up. Prints true or false."
	c.RunE = func(c *cobra.Command, args []string) error {
		path := "system/consensus/failOverSafe"
		if len(args) > 0 {
			path += "?waitFor=" + url.QueryEscape(args[0])
		}
		return a.With(c, func(api *client.Client) error {
			var raw json.RawMessage
			if _, err := api.Write(c.Context(), "POST", path, nil, &raw); err != nil {
				return err
			}
			return a.Show(c, raw, table.Value)
		})
	}
	return c
}

func safeToStopCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("safe-to-stop NAME", "Report whether a member can be stopped safely, and if not, why", 1, 1, nil)
	c.Long = c.Short + `.

Run this before you restart a host, and stop one member at a time. It checks the health
of the other members, as an upgrade does before it restarts a member. The
exit code is 0 if the cluster can write without NAME, and 6, with the reason, if not.`
	c.RunE = func(c *cobra.Command, args []string) error {
		return a.Read(c, table.Of(safeToStopTable), client.Path("system", "consensus", "safe-to-stop", args[0]))
	}
	return c
}

func safeToStopTable(w io.Writer, a model.Absence) {
	table.Row(w, fmt.Sprintf("%s may be stopped: %d of %d voters are left, and a quorum is %d", a.Member, a.Left, a.Voters, a.Quorum))
	for _, note := range a.Notes {
		table.Row(w, note)
	}
}

func joinTokenCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("join-token", "Create and print a join token for new members", 0, 0, nil)
	c.Long = c.Short + ".\n\nOnly the token is written to stdout; -o json or yaml adds its expiry time."
	ttl := cli.Duration(c.Flags(), "ttl", time.Hour, "how long the token is valid")
	uses := c.Flags().Int("uses", 10, "how many members can join with it")
	c.RunE = func(c *cobra.Command, _ []string) error {
		if *ttl <= 0 {
			return cli.Usage(c, fmt.Errorf("ttl %s: expected more than 0", *ttl))
		}
		if *uses <= 0 {
			return cli.Usage(c, fmt.Errorf("uses %d: expected more than 0", *uses))
		}
		ask := map[string]any{"ttl": ttl.String(), "uses": *uses}
		return a.With(c, func(api *client.Client) error {
			var raw json.RawMessage
			if _, err := api.Write(c.Context(), "POST", "system/consensus/tokens", ask, &raw); err != nil {
				return err
			}
			return showToken(a, c, raw)
		})
	}
	return c
}

func joinTokensCommand(a *cli.App) *cobra.Command {
	c := a.Reader("join-tokens", "List the valid join tokens, without their secrets", joinTokens, "system/consensus/tokens")
	c.AddCommand(cli.Leaf("revoke NAME", "Revoke a join token", 1, 1, func(c *cobra.Command, args []string) error {
		return a.Write(c, "DELETE", client.Path("system", "consensus", "tokens", args[0]), nil, "revoked join token %s", args[0])
	}))
	return c
}

func joinTokens(w io.Writer, raw json.RawMessage) error {
	all, err := table.Decode[[]struct {
		Name, By, Expires string
		Uses, Used        int
	}](raw)
	if err != nil {
		return err
	}
	table.Head(w, "NAME", "BY", "EXPIRES", "USED")
	for _, t := range all {
		used := fmt.Sprintf("%d of %d", t.Used, t.Uses)
		if t.Uses == 0 {
			used = "not counted"
		}
		table.Row(w, t.Name, t.By, t.Expires, used)
	}
	return nil
}

// showToken prints only the token, unless a format was requested.
func showToken(a *cli.App, c *cobra.Command, raw json.RawMessage) error {
	if asked := a.Asked(); asked == "json" || asked == "yaml" {
		return a.Show(c, raw, table.Record)
	}
	made, err := table.Decode[struct{ Token string }](raw)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(a.Stdout, table.Printable(made.Token))
	return err
}

func removeCommand(a *cli.App) *cobra.Command {
	const short = "Remove a member from the cluster, which ends its maintenance"
	return cli.Leaf("remove MEMBER", short, 1, 1, func(c *cobra.Command, args []string) error {
		return a.WithGuards(c, func(api *client.Client) error {
			_, err := api.Write(c.Context(), "DELETE", client.Path("system", "consensus", "node", args[0]), nil, nil)
			if err := a.Tell(err, "removed %s", args[0]); err != nil {
				return err
			}
			return a.Tell(nil, "if it was a voter, it held the key of the API's CA, so a new CA is created: theseus system ha ca shows what to do")
		})
	})
}

func roleCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("role NAME voter|observer", "Give a member a vote, or take it away", 2, 2, nil)
	c.Long = c.Short + `.

Keep three or five voters. To move a vote, make the new voter first. The change is refused while a
host is out, or if the voters would have no quorum afterwards. If it is interrupted, repeat it.`
	c.RunE = func(c *cobra.Command, args []string) error {
		name, role := args[0], args[1]
		if role != setup.Voter && role != setup.Observer {
			return cli.Usage(c, fmt.Errorf("role %q: expected voter or observer", role))
		}
		return a.With(c, func(api *client.Client) error {
			_, err := api.Write(c.Context(), "PUT", client.Path("system", "consensus", "node", name, "role"), map[string]string{"role": role}, nil)
			return a.Tell(err, "%s has the role %s; theseus system ha peers shows the voters", name, role)
		})
	}
	return c
}

func transferCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("transfer [MEMBER]", "Transfer leadership to MEMBER, or to any voter", 0, 1, func(c *cobra.Command, args []string) error {
		to := strings.Join(args, "")
		return a.Write(c, "POST", "system/consensus/transfer", map[string]string{"to": to},
			"leadership is being handed over; theseus system ha leader shows the new leader")
	})
}
