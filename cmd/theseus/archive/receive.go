package archive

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

// trustFlags are whose signature is taken.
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

// with hands the open catalog to do, once the flags are known to be good.
func (f *CatalogFlags) with(c *cobra.Command, a *cli.App, do func(*catalog.Catalog) error) error {
	if _, err := a.Format(c); err != nil {
		return err
	}
	in, err := f.open(c.Context(), a)
	if err != nil {
		return err
	}
	return do(in)
}

func (f *CatalogFlags) open(ctx context.Context, a *cli.App) (*catalog.Catalog, error) {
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

// catalogFile downloads what a reference such as catalog:theseus-1.1.0 means from the
// catalog that the environment names. Path is good until cleanup is called, which
// is never nil and may be called after an error too.
func catalogFile(ctx context.Context, a *cli.App, reference string) (path string, cleanup func(), err error) {
	nothing := func() {}
	var flags CatalogFlags
	holder := &cobra.Command{Use: "theseus"} // the calling command has no catalog flags
	flags.Define(holder.Flags())
	if err := cli.FromEnvironment(holder, a.Env); err != nil {
		return "", nothing, err
	}
	in, err := flags.open(ctx, a)
	if err != nil {
		return "", nothing, err
	}
	item, err := in.Find(strings.TrimPrefix(reference, catalogPrefix))
	if err != nil {
		return "", nothing, err
	}
	dir, err := os.MkdirTemp("", "theseus-catalog-")
	if err != nil {
		return "", nothing, fmt.Errorf("create a temporary directory for %s: %w", reference, err)
	}
	path = filepath.Join(dir, filepath.Base(item.File))
	if _, err := receive(ctx, a, in, item, path); err != nil {
		os.RemoveAll(dir)
		return "", nothing, err
	}
	return path, func() { os.RemoveAll(dir) }, nil
}

// receive downloads an item and says how far it is.
func receive(ctx context.Context, a *cli.App, in *catalog.Catalog, item catalog.Item, file string) (staging.Facts, error) {
	p := a.Progress(nil, item.Size, "")
	facts, err := in.Download(ctx, item, file, p.Received)
	p.End()
	if len(facts.Unstamped) > 0 {
		warnUnstamped(a, item.Reference())
	}
	return facts, err
}

// loadTrust reads the keys that may sign. One that cannot be read is a wrong usage.
func loadTrust(a *cli.App, keys []string, unsigned bool) (staging.Trust, error) {
	trust, err := staging.LoadTrust(keys, unsigned)
	if err != nil {
		err = cli.UsageOf("theseus", a.From(err, strings.Join(keys, ","), "THESEUS_TRUSTED_KEY"))
	}
	return trust, err
}
