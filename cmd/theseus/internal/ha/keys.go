package ha

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
)

// KeysCommand returns `theseus system keys`.
func KeysCommand(a *cli.App) *cobra.Command {
	return cli.Group("keys", "Manage the keys that may sign packages",
		a.Reader("show", "Show the signing keys that the member trusts", table.Of(trustedKeys), "system/keys"),
		getKeysCommand(a), installKeysCommand(a))
}

func trustedKeys(w io.Writer, t model.TrustedKeys) {
	table.Head(w, "NAME", "KEY")
	for _, k := range t.Keys {
		table.Row(w, k.Name, k.Key)
	}
	for _, k := range t.Revoked {
		table.Row(w, k.Name, k.Key+" (revoked)")
	}
	from := "--trusted-key of the member"
	if t.Number > 0 {
		from = "list " + strconv.Itoa(t.Number)
	}
	table.Row(w, "from", from)
	table.Row(w, "signatures needed", strconv.Itoa(t.Threshold))
	table.Optional(w, "issue", t.Issue)
}

func getKeysCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("get", "Print the current list of trusted keys as signed, as input for the next one", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			var t model.TrustedKeys
			if _, err := api.Read(c.Context(), "system/keys", nil, &t); err != nil {
				return err
			}
			if t.Number == 0 {
				return errors.New("there is no list of trusted keys yet: create the first one with `theseus package keys make`")
			}
			if !json.Valid([]byte(t.List)) {
				return errors.New("the member's response is not a list of trusted keys")
			}
			_, err := io.WriteString(a.Stdout, t.List)
			return err
		})
	})
}

func installKeysCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("install FILE", "Install the next list of trusted keys", 1, 1, func(c *cobra.Command, args []string) error {
		text, err := textfile.ReadSignedJSON(args[0])
		if err != nil {
			return err
		}
		signatures, err := textfile.ReadVerbatim(args[0]+".minisig", textfile.Limit)
		if err != nil {
			return fmt.Errorf("the list is not signed: %w", err)
		}
		return a.With(c, func(api *client.Client) error {
			var t model.TrustedKeys
			_, err := api.Write(c.Context(), "PUT", "system/keys", model.KeyList{List: string(text), Signatures: string(textfile.Normalize(signatures))}, &t)
			return a.Tell(err, "installed list %d: packages need %s", t.Number, model.Counted(t.Threshold, "signature"))
		})
	})
	c.Long = c.Short + ".\n\nThe signatures are read from FILE.minisig. Both are made with `theseus package keys`."
	return c
}
