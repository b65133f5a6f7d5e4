package admin

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

// This file implements `theseus notify`.

const route = "notifications"

// NotifyCommand returns `theseus notify`.
func NotifyCommand(a *cli.App) *cobra.Command {
	return cli.Group("notify", "Manage notifications about upgrades and troubles",
		a.Reader("list", "List the receivers and their delivery status", table.Of(receiverList), route),
		setCommand(a),
		cli.Leaf("delete NAME", "Delete a receiver and its pending messages", 1, 1, func(c *cobra.Command, args []string) error {
			return a.Write(c, "DELETE", client.Path(route, args[0]), nil, "deleted receiver %s", args[0])
		}),
		testCommand(a),
		a.Reader("troubles", "List the troubles that were announced and are unresolved", table.Of(troubleList), "troubles"))
}

func setCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("set NAME --url-file FILE", "Add a receiver, or change it", 1, 1, nil)
	c.Long = c.Short + `.

The URL selects the transport: https://... is a webhook, smtp://... mail, slack://... Slack; docs/monitoring.md has the others.
It often contains a secret, so it is read from a file and never shown.

Webhook requests are signed. A new key is shown only once; --secret-out writes it to a file instead.
That file is left unchanged if the webhook keeps its key.`
	from := c.Flags().String("url-file", "", "file whose first line is the URL; - is stdin")
	secret := c.Flags().String("secret-file", "", "file whose first line is the webhook's key: whsec_ followed by base64 (default: keep the current key, or generate one)")
	out := c.Flags().String("secret-out", "", "file that a new key is written to (default: stdout)")
	events := c.Flags().StringSlice("events", nil, "only these types of messages: "+strings.Join(model.NoticeTypes(), ", "))
	c.RunE = func(c *cobra.Command, args []string) error {
		if *from == "" {
			return cli.Usage(c, errors.New("--url-file FILE is missing"))
		}
		body := map[string]any{"events": *events}
		for field, file := range map[string]string{"url": *from, "secret": *secret} {
			if file == "" {
				continue
			}
			line, err := a.FirstLine(file)
			if err != nil {
				return fmt.Errorf("read the %s: %w", field, err)
			}
			body[field] = line
		}
		return a.With(c, func(api *client.Client) error {
			var made struct{ Place, Secret string }
			_, err := api.Write(c.Context(), "PUT", client.Path(route, args[0]), body, &made)
			key := ""
			switch {
			case err != nil:
			case made.Secret != "":
				err = saveSecret(a, *out, made.Secret)
			case body["secret"] == nil && strings.HasPrefix(made.Place, "http"):
				key = ", which keeps its key"
			}
			return a.Tell(err, "messages go to %s at %s%s; try it with `theseus notify test %s`", args[0], made.Place, key, args[0])
		})
	}
	return c
}

// saveSecret writes a new key to a file or stdout. It falls back to stdout if the file cannot be written, because
// the key is shown only once.
func saveSecret(a *cli.App, file, secret string) error {
	secret = table.Printable(secret) + "\n"
	if file != "" {
		err := durable.WriteBytes(file, 0o600, []byte(secret))
		if err == nil {
			return nil
		}
		fmt.Fprint(a.Stdout, secret)
		return fmt.Errorf("the receiver is set, but its key could only be printed to stdout: save it to a file: %v", err)
	}
	_, err := fmt.Fprint(a.Stdout, secret)
	return err
}

func testCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("test NAME", "Send a test message from every member that can become leader", 1, 1, nil)
	c.RunE = func(c *cobra.Command, args []string) error {
		return a.With(c, func(api *client.Client) error {
			var raw json.RawMessage
			if _, err := api.Write(c.Context(), "POST", client.Path(route, args[0], "test"), nil, &raw); err != nil {
				return err
			}
			if err := a.ShowChanged(c, raw, table.Of(testList)); err != nil {
				return err
			}
			all, err := table.Decode[[]model.NotifyTest](raw)
			var failed []string
			for _, one := range all {
				if one.Error != "" {
					failed = append(failed, one.Member)
				}
			}
			if len(failed) > 0 {
				return fmt.Errorf("%s did not receive the message from %s", args[0], strings.Join(failed, ", "))
			}
			return err
		})
	}
	return c
}

func testList(w io.Writer, all []model.NotifyTest) {
	table.Head(w, "SENT BY", "RECEIVED", "ERROR")
	for _, one := range all {
		table.Row(w, one.Member, table.Yes(one.Error == ""), one.Error)
	}
}

func receiverList(w io.Writer, all []model.ReceiverStatus) {
	table.Head(w, "NAME", "AT", "EVENTS", "RECEIVED", "WAITING", "GIVEN UP", "ERROR")
	for _, r := range all {
		events := cmp.Or(strings.Join(r.Events, ", "), "all")
		table.Row(w, r.Name, r.Place, events, r.Received, fmt.Sprint(r.Waiting), fmt.Sprint(r.GivenUp), r.Error)
	}
}

func troubleList(w io.Writer, all []model.Trouble) {
	table.Head(w, "TYPE", "SINCE", "STILL ON", "MESSAGE")
	for _, one := range all {
		var affected []string
		for _, h := range one.Hosts {
			if h.Ended == "" {
				affected = append(affected, h.Name)
			}
		}
		table.Row(w, one.Type, table.Seconds(one.Since), strings.Join(affected, ", "), one.Text)
	}
}
