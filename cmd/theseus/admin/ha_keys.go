package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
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
			t, err := installKeys(c.Context(), a, api, text, textfile.Normalize(signatures))
			return a.Tell(err, "installed list %d: packages need %s", t.Number, model.Counted(t.Threshold, "signature"))
		})
	})
	c.Long = c.Short + ".\n\nThe signatures are read from FILE.minisig. Both are made with `theseus package keys`."
	return c
}

// installKeys sends a list as it is. If that is refused, it sends the list with LF line ends, since Git or an editor may have
// converted them after the signing. Only the members have the keys that tell which form was signed.
func installKeys(ctx context.Context, a *cli.App, api *client.Client, text, signatures []byte) (t model.TrustedKeys, err error) {
	list := model.KeyList{List: string(text), Signatures: string(signatures)}
	_, err = api.Write(ctx, "PUT", "system/keys", list, &t)
	plain := textfile.Normalize(text)
	answer, answered := errors.AsType[*model.Error](err)
	refused := answered && answer.Code == http.StatusUnprocessableEntity
	if !refused || bytes.Equal(plain, text) {
		return t, err
	}
	list.List = string(plain)
	_, err = api.Write(ctx, "PUT", "system/keys", list, &t)
	return t, a.Tell(err, "the file was converted after its signing, as to CRLF; the members have the signed form")
}
