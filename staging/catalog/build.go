package catalog

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
)

// Testing is the channel that Build assigns to pre-release versions.
const Testing = "testing"

// unstampedWarning is the default description of a package whose programs have no version stamp.
const unstampedWarning = "warning: no version stamp; releases after protocol level 3 refuse to stage it"

// Build verifies the packages in dir, writes their index, and returns its items. The index is
// signed if key is not nil. A package's channel and description are kept from an existing index, so
// they can be edited by hand before another Build.
func Build(ctx context.Context, dir string, trust staging.Trust, key *staging.Key) ([]Item, error) {
	items, err := describeAll(ctx, directory(dir), trust)
	if err != nil {
		return nil, withContext(err, "build the catalog %s", dir)
	}
	if err := writeIndex(dir, items, key); err != nil {
		return nil, withContext(err, "build the catalog %s", dir)
	}
	return items, nil
}

func describeAll(ctx context.Context, d directory, trust staging.Trust) ([]Item, error) {
	known, err := knownItems(ctx, d)
	if err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(string(d))
	if err != nil {
		return nil, err
	}
	var items []Item
	for _, e := range entries {
		if !isPackage(e.Name()) {
			continue
		}
		it, err := describe(ctx, d, e.Name(), trust)
		if err != nil {
			return nil, err
		}
		if old, there := known[it.SHA256]; there {
			it.Channel, it.Description = old.Channel, old.Description
		}
		if it.Unstamped && it.Description == "" {
			it.Description = unstampedWarning
		}
		if err := it.check(); err != nil {
			return nil, model.Problemf(model.Refused, "%s: %v", e.Name(), err)
		}
		items = append(items, it)
	}
	if len(items) == 0 {
		return nil, model.Problemf(model.NotFound, "it contains no package: add files whose names end in .zip, .tar.gz or .tgz")
	}
	return sorted(items)
}

func isPackage(name string) bool {
	return !strings.HasPrefix(name, ".") && slices.ContainsFunc([]string{".zip", ".tar.gz", ".tgz"},
		func(end string) bool { return strings.HasSuffix(name, end) })
}

// knownItems returns the existing index's items by digest. It ignores the signature, which is about
// to be replaced.
func knownItems(ctx context.Context, d directory) (map[string]Item, error) {
	text, err := readSmall(ctx, d, indexName, indexLimit)
	if model.KindOf(err) == model.NotFound {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	items, err := parseIndex(text)
	if err != nil {
		return nil, withContext(err, "repair the existing %s, or remove it to build a new one", indexName)
	}
	known := map[string]Item{}
	for _, it := range items {
		known[it.SHA256] = it
	}
	return known, nil
}

// describe verifies a package and returns its item.
func describe(ctx context.Context, d directory, name string, trust staging.Trust) (Item, error) {
	f, size, err := d.file(name)
	if err != nil {
		return Item{}, err
	}
	defer f.Close()
	facts, err := verify(ctx, f, size, trust)
	if err != nil {
		return Item{}, withContext(err, "%s", name)
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, &local{ctx, f}); err != nil {
		return Item{}, err
	}
	return Item{Name: cmp.Or(facts.Service, staging.Product), Services: services(facts), Version: facts.Version, Channel: channel(facts.Version), File: name,
		Size: size, SHA256: hex.EncodeToString(sum.Sum(nil)), Platforms: platforms(facts),
		Reachable: reachable(facts.Rules), Unstamped: len(facts.Unstamped) > 0}, nil
}

func reachable(r *model.Rules) *Reachable {
	if r == nil || r.Lowest == "" && len(r.Skips) == 0 {
		return nil
	}
	return &Reachable{From: r.Lowest, Skips: r.Skips}
}

func platforms(f staging.Facts) []string {
	all := slices.AppendSeq([]string{}, maps.Keys(f.Images))
	for _, b := range f.Services {
		if b.Platform != "" {
			all = append(all, b.Platform)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func channel(version string) string {
	if manifest.Prerelease(version) {
		return Testing
	}
	return Stable
}

// writeIndex writes the index and then its signature. In between, or after a crash there, the two
// do not match and readers refuse the index.
func writeIndex(dir string, items []Item, key *staging.Key) error {
	text, err := formatIndex(items)
	if err != nil {
		return err
	}
	sig := filepath.Join(dir, signatureName)
	if key == nil {
		if err := durable.Remove(sig); err != nil {
			return err
		}
	}
	if err := durable.WriteBytes(filepath.Join(dir, indexName), 0o644, text); err != nil || key == nil {
		return err
	}
	return durable.WriteBytes(sig, 0o644, key.SignDocument(text, "theseus catalog"))
}
