package catalog

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// Catalog is a catalog with a verified index. It is safe for concurrent use.
type Catalog struct {
	source source
	trust  staging.Trust
	items  []Item
	pause  time.Duration // retry delay

	// Signer is the ID of the key that signed the index, or "" if it is unsigned.
	Signer string
}

// Open reads the index of the catalog at where, a directory or an HTTP(S) URL. trust applies to the
// index and to every download.
func Open(ctx context.Context, where string, trust staging.Trust) (*Catalog, error) {
	s, err := locate(where)
	if err != nil {
		return nil, err
	}
	c := &Catalog{source: s, trust: trust, pause: pause}
	if err := c.readIndex(ctx); err != nil {
		return nil, withContext(err, "read catalog %s", s)
	}
	return c, nil
}

func (c *Catalog) readIndex(ctx context.Context) error {
	text, err := readSmall(ctx, c.source, indexName, indexLimit)
	if err != nil {
		return err
	}
	sig, err := readSmall(ctx, c.source, signatureName, signatureLimit)
	if model.KindOf(err) == model.NotFound {
		sig, err = nil, nil
	}
	if err != nil {
		return err
	}
	if c.Signer, err = c.trust.JudgeDocument(indexName, text, sig); err != nil {
		return err
	}
	c.items, err = parseIndex(text)
	return err
}

// Items returns all items, sorted by name and then newest version first.
func (c *Catalog) Items() []Item { return slices.Clone(c.items) }

// Find resolves a reference. NAME is the newest stable version, NAME-CHANNEL the newest of a
// channel, and NAME-VERSION that version, with or without a leading v. The name of a service may
// contain hyphens; the shortest name that fits wins.
func (c *Catalog) Find(reference string) (Item, error) {
	name := ""
	for _, it := range c.items {
		which, fits := strings.CutPrefix(reference, it.Name+"-")
		if reference == it.Name {
			which, fits = Stable, true
		}
		if fits && it.is(which) {
			return it, nil
		}
		if fits {
			name = it.Name
		}
	}
	return Item{}, c.notFound(reference, name)
}

// FindVersion returns the item with the given name and version. If version is the name of a channel, it
// returns that channel's newest item.
func (c *Catalog) FindVersion(name, version string) (Item, error) {
	for _, it := range c.items {
		if it.Name == name && it.is(version) {
			return it, nil
		}
	}
	return Item{}, c.notFound(name+" "+version, name)
}

// is reports whether its argument equals the item's channel or version.
func (it Item) is(which string) bool {
	return it.Channel == which || strings.TrimPrefix(it.Version, "v") == strings.TrimPrefix(which, "v")
}

// notFound lists the items called name, or all items if there is none.
func (c *Catalog) notFound(reference, name string) error {
	items := slices.DeleteFunc(c.Items(), func(it Item) bool { return it.Name != name })
	if len(items) == 0 {
		items = c.items
	}
	return model.Problemf(model.NotFound, "catalog %s has no %s: %s", c.source, reference, alternatives(reference, items))
}

func alternatives(reference string, items []Item) string {
	if strings.ContainsAny(reference, "@:=/") {
		return "expected a name such as theseus, theseus-1.1.0 or theseus-stable"
	}
	if len(items) == 0 {
		return "it is empty"
	}
	const most = 5
	var all []string
	for _, it := range items {
		all = append(all, fmt.Sprintf("%s (%s)", it.Reference(), it.Channel))
	}
	if len(all) > most {
		all = append(all[:most], fmt.Sprintf("%d more", len(all)-most))
	}
	return "it has " + strings.Join(all, ", ")
}

// readSmall reads a file of at most limit bytes.
func readSmall(ctx context.Context, s source, file string, limit int64) ([]byte, error) {
	in, err := s.open(ctx, file, 0, "")
	if err != nil {
		return nil, err
	}
	defer in.Close()
	text, err := io.ReadAll(io.LimitReader(in, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(text)) > limit {
		return nil, model.Problemf(model.TooLarge, "%s is longer than the limit of %d bytes", file, limit)
	}
	return text, nil
}

// withContext adds context to err and keeps its kind.
func withContext(err error, format string, args ...any) error {
	doing := fmt.Sprintf(format, args...)
	if kind := model.KindOf(err); kind != "" {
		return model.Problemf(kind, "%s: %w", doing, err)
	}
	return fmt.Errorf("%s: %w", doing, err)
}
