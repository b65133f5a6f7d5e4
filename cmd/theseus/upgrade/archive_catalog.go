package upgrade

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/catalog"
)

const referenceHelp = `
NAME is theseus for the newest stable version, theseus-1.1.0 for that exact version,
or theseus-CHANNEL for the newest of a channel. A service's name works the same way.`

// CatalogCommand returns `theseus catalog`.
func CatalogCommand(a *cli.App) *cobra.Command {
	return cli.Offline(cli.Group("catalog", "Find and download packages by name",
		cli.Group("item", "List, show and download the packages of a catalog", listItemsCommand(a), showItemCommand(a), downloadItemCommand(a)),
		buildCatalogCommand(a)))
}

func listItemsCommand(a *cli.App) *cobra.Command {
	var from CatalogFlags
	c := cli.Leaf("list", "List the packages of a catalog, newest first", 0, 0, func(c *cobra.Command, _ []string) error {
		return from.with(c, a, func(in *catalog.Catalog) error { return showItems(a, c, in.Items()) })
	})
	from.Define(c.Flags())
	return c
}

func showItemCommand(a *cli.App) *cobra.Command {
	var from CatalogFlags
	c := cli.Leaf("show NAME", "Show one package of a catalog", 1, 1, func(c *cobra.Command, args []string) error {
		return from.with(c, a, func(in *catalog.Catalog) error {
			item, err := in.Find(args[0])
			if err != nil {
				return err
			}
			return showItem(a, c, item)
		})
	})
	c.Long = c.Short + ".\n" + referenceHelp
	from.Define(c.Flags())
	return c
}

func downloadItemCommand(a *cli.App) *cobra.Command {
	var from CatalogFlags
	c := cli.Leaf("download NAME [to FILE]", "Download a package of a catalog and verify it", 1, 3, func(c *cobra.Command, args []string) error {
		if len(args) == 2 || len(args) == 3 && args[1] != "to" {
			return cli.Usage(c, fmt.Errorf("usage: %s", c.UseLine()))
		}
		return from.with(c, a, func(in *catalog.Catalog) error { return downloadItem(a, c, in, args) })
	})
	c.Long = c.Short + `.

FILE appears once the package is complete and verified; without "to FILE" it keeps
its name from the catalog. If the download is interrupted, the same command
resumes it.
` + referenceHelp
	from.Define(c.Flags())
	return c
}

// downloadItem handles the arguments NAME [to FILE].
func downloadItem(a *cli.App, c *cobra.Command, in *catalog.Catalog, args []string) error {
	item, err := in.Find(args[0])
	if err != nil {
		return err
	}
	file := path.Base(item.File)
	if len(args) == 3 {
		file = args[2]
	}
	facts, err := receive(c.Context(), a, in, item, file)
	if err != nil {
		return err
	}
	signer := cmp.Or(facts.Signer, "nobody")
	if facts.Signer != "" && !facts.Trusted {
		signer += ", a key that is not trusted"
	}
	return errors.Join(a.Tell(nil, "wrote %s: %s, signed by %s", file, item.Reference(), signer), showItem(a, c, item))
}

func buildCatalogCommand(a *cli.App) *cobra.Command {
	var key keyFlags
	var trust trustFlags
	c := cli.Leaf("build DIR", "Create a catalog of the packages in a directory", 1, 1, func(c *cobra.Command, args []string) error {
		if _, err := a.Format(c); err != nil {
			return err
		}
		signer, err := key.load()
		if err != nil {
			return err
		}
		vouchers, err := trust.trustWithKey(signer)
		if err != nil {
			return err
		}
		vouchers.AllowUnstamped = true
		items, err := catalog.Build(c.Context(), args[0], vouchers, signer)
		if err != nil {
			return err
		}
		for _, it := range items {
			if it.Unstamped {
				warnUnstamped(a, it.File)
			}
		}
		if signer == nil {
			err = a.Tell(nil, "wrote catalog.yaml; it is not signed, and is accepted only with --allow-unsigned")
		} else {
			err = a.Tell(nil, "wrote catalog.yaml, signed with key %s", signer.ID())
		}
		return errors.Join(err, showItems(a, c, items))
	})
	c.Long = c.Short + `.

Every file in DIR that ends in .zip, .tar.gz or .tgz is verified and listed in
catalog.yaml. With --key the catalog is signed, and packages must be signed by the same
key or by a --trusted-key. Channel and description may be edited in
catalog.yaml: they are kept when it is built again.`
	key.define(c.Flags(), "file with the private key to sign the catalog with")
	trust.define(c.Flags())
	return c
}

// trustWithKey returns the trust policy for the packages of a catalog signed by key. Without any key, signatures
// are not required.
func (t *trustFlags) trustWithKey(key *staging.Key) (staging.Trust, error) {
	keys := t.keys
	if key != nil {
		keys = append([]string{key.Public()}, keys...)
	}
	return staging.LoadTrust(keys, t.unsigned || len(keys) == 0)
}

func showItems(a *cli.App, c *cobra.Command, items []catalog.Item) error {
	if items == nil {
		items = []catalog.Item{} // encode as [], not null
	}
	return cli.ShowValue(a, c, items, table.Of(itemTable))
}

func showItem(a *cli.App, c *cobra.Command, item catalog.Item) error {
	return cli.ShowValue(a, c, item, table.Record)
}

func itemTable(w io.Writer, items []catalog.Item) {
	table.Head(w, "NAME", "CHANNEL", "SIZE", "PLATFORMS", "DESCRIPTION")
	for _, it := range items {
		table.Row(w, it.Reference(), it.Channel, table.Size(it.Size), strings.Join(it.Platforms, ","), it.Description)
	}
}
