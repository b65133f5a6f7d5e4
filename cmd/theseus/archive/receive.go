package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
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
	f.StringArrayVar(&t.keys, "trusted-key", nil, "public key, or a file of such, that may sign (repeatable)")
	f.BoolVar(&t.unsigned, "allow-unsigned", false, "accept what no trusted key has signed")
}

// CatalogFlags are where a catalog is and whom to trust. What is not given is
// taken from the environment.
type CatalogFlags struct {
	where string
	trustFlags
}

// Define adds the flags to those of a command.
func (f *CatalogFlags) Define(set *pflag.FlagSet) {
	set.StringVar(&f.where, "catalog", "", "directory or http(s) address of the catalog")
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
	where := cmp.Or(f.where, a.Env("THESEUS_CATALOG"), a.Env("RS_CATALOG"))
	if where == "" {
		return nil, catalogUsage(errors.New("no catalog: give --catalog DIR or URL, or set THESEUS_CATALOG"))
	}
	named := func(err error) error { return a.From(err, where, "THESEUS_CATALOG", "RS_CATALOG") }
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
	keys, unsigned := f.keys, f.unsigned
	if text := a.Env("THESEUS_TRUSTED_KEY"); len(keys) == 0 && text != "" {
		keys = strings.Split(text, ",")
	}
	if text := a.Env("THESEUS_ALLOW_UNSIGNED"); !unsigned && text != "" {
		var err error
		if unsigned, err = strconv.ParseBool(text); err != nil {
			return staging.Trust{}, catalogUsage(fmt.Errorf("THESEUS_ALLOW_UNSIGNED %q: expected true or false", text))
		}
	}
	if len(keys) == 0 && !unsigned {
		return staging.Trust{}, catalogUsage(errors.New("no trusted key: give --trusted-key KEY or set THESEUS_TRUSTED_KEY, or give --allow-unsigned"))
	}
	return loadTrust(a, keys, unsigned)
}

func catalogUsage(err error) error { return cli.UsageOf("theseus catalog item", err) }

// catalogPrefix marks a FILE that is the name of an item of a catalog.
const catalogPrefix = "catalog:"

// catalogFile downloads what a reference such as catalog:theseus-1.1.0 means from the
// catalog that the environment names. Path is good until cleanup is called, which
// is never nil and may be called after an error too.
func catalogFile(ctx context.Context, a *cli.App, reference string) (path string, cleanup func(), err error) {
	nothing := func() {}
	in, err := new(CatalogFlags).open(ctx, a)
	if err != nil {
		return "", nothing, err
	}
	item, err := in.Find(strings.TrimPrefix(reference, catalogPrefix))
	if err != nil {
		return "", nothing, err
	}
	dir, err := os.MkdirTemp("", "theseus-catalog-")
	if err != nil {
		return "", nothing, fmt.Errorf("make room for %s: %w", reference, err)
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
