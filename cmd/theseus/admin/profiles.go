package admin

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
)

// This file implements `theseus profiles`.

// ProfilesCommand returns `theseus profiles`, whose arguments follow the syntax of Digital Rebar's client.
func ProfilesCommand(a *cli.App) *cobra.Command {
	does := func(do func(*cli.App, *cobra.Command, []string) error) func(*cobra.Command, []string) error {
		return func(c *cobra.Command, args []string) error { return do(a, c, args) }
	}
	return cli.Group("profiles", "Manage profiles: named sets of parameters",
		a.Reader("list", "List the profiles", table.Of(profileList), "profiles"),
		cli.Leaf("show NAME", "Show a profile", 1, 1, func(c *cobra.Command, args []string) error {
			return a.Read(c, table.Record, client.Path("profiles", args[0]))
		}),
		cli.Leaf("create JSON|NAME|-", "Create a profile from JSON (- reads it from stdin), or an empty one", 1, 1, does(createProfile)),
		cli.Leaf("set NAME param KEY to VALUE", "Set a param; VALUE is JSON, or else text", 5, 5, does(setParam)),
		cli.Leaf("get NAME param KEY", "Show a param; null when it is not set", 3, 3, func(c *cobra.Command, args []string) error {
			if err := expectKeyword(c, args, 1, "param"); err != nil {
				return err
			}
			return a.Read(c, table.Value, client.ParamPath(args[0], args[2]))
		}),
		cli.Leaf("params NAME [JSON]", "Show all params, or replace them (- reads JSON from stdin)", 1, 2, does(params)),
		cli.Leaf("destroy NAME", "Delete a profile", 1, 1, func(c *cobra.Command, args []string) error {
			return a.Write(c, "DELETE", client.Path("profiles", args[0]), nil, "deleted profile %s", args[0])
		}))
}

// expectKeyword checks that args[i] is the keyword want.
func expectKeyword(c *cobra.Command, args []string, i int, want string) error {
	if args[i] != want {
		return cli.Usage(c, fmt.Errorf("%q: expected the word %s; %s", args[i], want, c.UseLine()))
	}
	return nil
}

func createProfile(a *cli.App, c *cobra.Command, args []string) error {
	body, err := textfile.Decode([]byte(args[0]))
	if err != nil {
		return cli.Usage(c, fmt.Errorf("read the argument: %w", err))
	}
	if args[0] != "-" && !bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) {
		if isFileName(args[0]) {
			return cli.Usage(c, fmt.Errorf(`%.200q looks like a file: give its JSON on stdin, as in theseus profiles create - < FILE; for a profile of that name give {"Name":"NAME"}`, args[0]))
		}
		body, _ = json.Marshal(map[string]string{"Name": args[0]}) // strings always marshal
	}
	return send(a, c, client.Path("profiles"), body, table.Fields)
}

func isFileName(arg string) bool {
	return slices.Contains([]string{".json", ".yaml", ".yml"}, strings.ToLower(filepath.Ext(arg)))
}

func setParam(a *cli.App, c *cobra.Command, args []string) error {
	if err := expectKeyword(c, args, 1, "param"); err != nil {
		return err
	}
	if err := expectKeyword(c, args, 3, "to"); err != nil {
		return err
	}
	body, err := textfile.Decode([]byte(args[4]))
	if err != nil {
		return cli.Usage(c, fmt.Errorf("read the value: %w", err))
	}
	if args[4] != "-" && !json.Valid(body) {
		body, _ = json.Marshal(args[4]) // strings always marshal
	}
	return send(a, c, client.ParamPath(args[0], args[2]), body, table.Value)
}

func params(a *cli.App, c *cobra.Command, args []string) error {
	path := client.Path("profiles", args[0], "params")
	if len(args) == 1 {
		return a.Read(c, table.Fields, path)
	}
	if isFileName(args[1]) {
		return cli.Usage(c, fmt.Errorf("%.200q looks like a file: give its JSON on stdin, as in theseus profiles params NAME - < FILE", args[1]))
	}
	return send(a, c, path, json.RawMessage(args[1]), table.Fields)
}

// stdinLimit caps the input read from stdin. It is well above the API's body limit, because indentation is
// removed before the JSON is sent.
const stdinLimit = 16 << 20

// send posts body and prints the response. If body is "-", it is read from stdin.
func send(a *cli.App, c *cobra.Command, path string, body json.RawMessage, t table.Rows) error {
	source, in := "the argument", io.Reader(bytes.NewReader(body))
	if string(body) == "-" {
		source, in = "stdin", a.Stdin
	}
	body, err := textfile.Read(in, stdinLimit)
	if err == nil {
		err = strictjson.Check(body)
	}
	if _, unreadable := errors.AsType[*fs.PathError](err); unreadable {
		return fmt.Errorf("read stdin: %w", err)
	}
	if err != nil {
		return cli.Usage(c, fmt.Errorf("read %s as JSON: %w", source, err))
	}
	return a.With(c, func(api *client.Client) error {
		var raw json.RawMessage
		if _, err := api.Write(c.Context(), "POST", path, body, &raw); err != nil {
			return err
		}
		return a.ShowChanged(c, raw, t)
	})
}

func profileList(w io.Writer, all []model.Profile) {
	table.Head(w, "NAME", "PARAMS", "READ-ONLY", "DESCRIPTION")
	for _, p := range all {
		table.Row(w, p.Name, strconv.Itoa(len(p.Params)), table.Yes(p.ReadOnly), p.Description)
	}
}
