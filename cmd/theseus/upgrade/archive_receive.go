package upgrade

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/catalog"
)

// trustFlags select the trusted signing keys.
type trustFlags struct {
	keys     []string
	unsigned bool
}

func (t *trustFlags) define(f *pflag.FlagSet) {
	f.StringArrayVar(&t.keys, "trusted-key", nil, "trusted public key, or a file of keys (repeatable)")
	f.BoolVar(&t.unsigned, "allow-unsigned", false, "accept catalogs and packages without a trusted signature")
}

// CatalogFlags locate a catalog and name the keys that may sign it.
type CatalogFlags struct {
	where string
	trustFlags
}

// Define adds the flags to those of a command.
func (f *CatalogFlags) Define(set *pflag.FlagSet) {
	set.StringVar(&f.where, "catalog", "", "directory or http(s) URL of the catalog")
	f.trustFlags.define(set)
}

// Given reports whether the flags name a catalog.
func (f *CatalogFlags) Given() bool { return f.where != "" }

// with validates the flags and calls do with the open catalog.
func (f *CatalogFlags) with(c *cobra.Command, a *cli.App, do func(*catalog.Catalog) error) error {
	if _, err := a.Format(c); err != nil {
		return err
	}
	in, err := f.Open(c.Context(), a)
	if err != nil {
		return err
	}
	return do(in)
}

// Open reads and verifies the catalog's index.
func (f *CatalogFlags) Open(ctx context.Context, a *cli.App) (*catalog.Catalog, error) {
	where := f.where
	if where == "" {
		return nil, catalogUsage(errors.New("no catalog: give --catalog DIR or URL, or set THESEUS_CATALOG"))
	}
	named := func(err error) error { return a.From(err, where, cli.WithAliases("THESEUS_CATALOG")...) }
	if err := catalog.CheckLocation(where); err != nil {
		return nil, catalogUsage(named(err))
	}
	trust, err := f.trust(a)
	if err != nil {
		return nil, err
	}
	trust.AllowUnstamped = true
	in, err := catalog.Open(ctx, where, trust)
	if err != nil {
		return nil, named(err)
	}
	return in, nil
}

func (f *CatalogFlags) trust(a *cli.App) (staging.Trust, error) {
	if len(f.keys) == 0 && !f.unsigned {
		return staging.Trust{}, catalogUsage(errors.New("no trusted key: give --trusted-key KEY or set THESEUS_TRUSTED_KEY, or give --allow-unsigned"))
	}
	return loadTrust(a, f.keys, f.unsigned)
}

func catalogUsage(err error) error { return cli.UsageOf("theseus catalog item", err) }

// catalogPrefix marks a FILE that is the name of an item of a catalog.
const catalogPrefix = "catalog:"

// fromCatalog downloads the item named by a reference such as catalog:theseus-1.1.0. It takes the catalog
// from c's flags, or from the environment if c has no catalog flags.
func fromCatalog(c *cobra.Command, a *cli.App, reference string) (*File, error) {
	var flags CatalogFlags
	holder := &cobra.Command{Use: "theseus"}
	flags.Define(holder.Flags())
	if err := cli.FromEnvironment(holder, a.Env); err != nil {
		return nil, err
	}
	if own := c.Flags(); own.Lookup("catalog") != nil {
		var errs [3]error
		flags.where, errs[0] = own.GetString("catalog")
		flags.keys, errs[1] = own.GetStringArray("trusted-key")
		flags.unsigned, errs[2] = own.GetBool("allow-unsigned")
		if err := errors.Join(errs[:]...); err != nil {
			return nil, err
		}
	}
	in, err := flags.Open(c.Context(), a)
	if err != nil {
		return nil, err
	}
	item, err := in.Find(strings.TrimPrefix(reference, catalogPrefix))
	if err != nil {
		return nil, err
	}
	file, err := Fetch(c.Context(), a, in, item)
	if err != nil {
		return nil, err
	}
	file.Catalog = in
	return file, nil
}

// Fetch downloads and verifies an item. The file is unlinked at once, so that a killed command
// leaves nothing behind.
func Fetch(ctx context.Context, a *cli.App, in *catalog.Catalog, item catalog.Item) (*File, error) {
	dir, err := os.MkdirTemp("", "theseus-catalog-")
	if err != nil {
		return nil, fmt.Errorf("create a temporary directory for %s: %w", item.Reference(), err)
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, filepath.Base(item.File))
	facts, err := receive(ctx, a, in, item, path)
	if err != nil {
		return nil, err
	}
	if r := facts.Rules; r != nil { // the rules in the package override those in the index
		item.Reachable = &catalog.Reachable{From: r.Lowest, Skips: r.Skips}
	} else {
		item.Reachable = nil
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	return &File{ReadCloser: f, File: f, Size: item.Size, Digest: item.SHA256, Item: &item}, nil
}

// receive downloads an item and shows the progress.
func receive(ctx context.Context, a *cli.App, in *catalog.Catalog, item catalog.Item, file string) (staging.Facts, error) {
	p := a.Progress(nil, item.Size, "")
	facts, err := in.Download(ctx, item, file, p.Received)
	p.End()
	if len(facts.Unstamped) > 0 {
		warnUnstamped(a, item.Reference())
	}
	return facts, err
}

// loadTrust reads the trusted keys. An unreadable key is a usage error.
func loadTrust(a *cli.App, keys []string, unsigned bool) (staging.Trust, error) {
	trust, err := staging.LoadTrust(keys, unsigned)
	if err != nil {
		err = cli.UsageOf("theseus", a.From(err, strings.Join(keys, ","), "THESEUS_TRUSTED_KEY"))
	}
	return trust, err
}
