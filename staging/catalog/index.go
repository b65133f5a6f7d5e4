package catalog

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"

	"go.yaml.in/yaml/v3"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

const (
	indexName     = "catalog.yaml"
	signatureName = indexName + ".minisig"

	indexLimit     = 4 << 20
	signatureLimit = 16 << 10
	itemsLimit     = 10_000
)

// index is the content of catalog.yaml. Releases up to protocol level 6 treat every item as a Theseus
// package. They refuse unknown fields, so they refuse an index that lists services.
type index struct {
	Items []Item `yaml:"items"`
}

// parseIndex returns the items, sorted by name and then newest version first. It refuses unknown
// fields, because one might state a requirement.
func parseIndex(text []byte) ([]Item, error) {
	var i index
	d := yaml.NewDecoder(bytes.NewReader(text))
	d.KnownFields(true)
	if err := d.Decode(&i); err != nil && !errors.Is(err, io.EOF) {
		return nil, refused("it cannot be read: %v; if it needs a later release of this program, get a newer one", err)
	}
	if err := d.Decode(new(yaml.Node)); !errors.Is(err, io.EOF) {
		return nil, refused("it contains more than one document: keep the first")
	}
	if len(i.Items) > itemsLimit {
		return nil, model.Problemf(model.TooLarge, "%s: it has %d items, more than the limit of %d: split the catalog", indexName, len(i.Items), itemsLimit)
	}
	for n, it := range i.Items {
		if err := it.check(); err != nil {
			return nil, refused("item %d, %v", n+1, err)
		}
	}
	return sorted(i.Items)
}

// sorted sorts the items. It refuses two with the same name and version, ignoring build metadata.
func sorted(items []Item) ([]Item, error) {
	order := func(a, b Item) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), manifest.Compare(b.Version, a.Version))
	}
	slices.SortStableFunc(items, order)
	for i := 1; i < len(items); i++ {
		if order(items[i-1], items[i]) == 0 {
			return nil, refused("%s (file %s) and %s (file %s) have equal versions, so neither is newer: keep only one", items[i-1].Reference(), items[i-1].File, items[i].Reference(), items[i].File)
		}
	}
	return items, nil
}

// formatIndex returns the text that parseIndex reads.
func formatIndex(items []Item) ([]byte, error) {
	var b bytes.Buffer
	e := yaml.NewEncoder(&b)
	e.SetIndent(2)
	if err := errors.Join(e.Encode(index{items}), e.Close()); err != nil {
		return nil, fmt.Errorf("write %s: %w", indexName, err)
	}
	return b.Bytes(), nil
}

func refused(format string, args ...any) *model.Problem {
	return model.Problemf(model.Refused, indexName+": "+format, args...)
}
