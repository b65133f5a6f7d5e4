package catalog

import (
	"cmp"
	"context"
	"io"
	"os"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
)

const (
	tries = 4               // consecutive tries without progress
	pause = 2 * time.Second // between tries
)

// Download fetches and verifies an item's package, and then moves it to path. On failure, path is
// untouched. A partial download stays next to path, and the next Download of the same item resumes
// it. watch, if not nil, is called with the number of bytes received so far.
func (c *Catalog) Download(ctx context.Context, item Item, path string, watch func(have int64)) (staging.Facts, error) {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return staging.Facts{}, model.Problemf(model.Malformed, "download %s: %s exists and is not a regular file: name a file", item.Reference(), path)
	}
	p, err := openPartial(path, item)
	if err != nil {
		return staging.Facts{}, withContext(err, "download %s to %s", item.Reference(), path)
	}
	defer p.close()
	p.watch = watch
	facts, err := c.complete(ctx, item, p)
	if err == nil {
		err = p.finish(path)
	}
	if err != nil {
		return staging.Facts{}, withContext(err, "download %s from %s to %s", item.Reference(), c.source, path)
	}
	return facts, nil
}

// complete fetches the rest of p and verifies it. If resumed data turns out damaged, it starts over
// once.
func (c *Catalog) complete(ctx context.Context, item Item, p *partial) (staging.Facts, error) {
	old := p.have > 0
	err := c.fetch(ctx, item, p)
	if err == nil && old && p.digest() != item.SHA256 {
		if err = p.restart(""); err == nil {
			err = c.fetch(ctx, item, p)
		}
	}
	if err != nil {
		return staging.Facts{}, err
	}
	if got := p.digest(); got != item.SHA256 {
		return staging.Facts{}, p.reject("%s has the sha256 %s, but %s lists %s: one of them was changed or damaged; ask the owner of the catalog", item.File, got, indexName, item.SHA256)
	}
	facts, err := c.verifyItem(ctx, item, p.file)
	if model.KindOf(err) != "" {
		err = p.reject("%w", err)
	}
	return facts, err
}

// fetch reads the remaining bytes, and retries after an interruption.
func (c *Catalog) fetch(ctx context.Context, item Item, p *partial) error {
	most := p.have
	for failed := 0; p.have < item.Size; {
		err := c.part(ctx, item, p)
		if err == nil {
			return nil
		}
		if model.KindOf(err) != model.Unavailable {
			return err
		}
		if failed++; p.have > most {
			failed, most = 1, p.have
		}
		if failed == tries {
			return model.Problemf(model.Unavailable, "%w: %d of %d bytes were received; the same command resumes the download", err, p.have, item.Size)
		}
		if err := sleep.OrErr(ctx, c.pause); err != nil {
			return err
		}
	}
	return nil
}

// part reads one stream to its end.
func (c *Catalog) part(ctx context.Context, item Item, p *partial) error {
	s, err := c.source.open(ctx, item.File, p.have, p.tag)
	if err != nil {
		return err
	}
	defer s.Close()
	if s.size >= 0 && s.size != item.Size {
		return p.reject("%s is %d bytes long, but %s lists %d: one of them was changed or damaged; ask the owner of the catalog", item.File, s.size, indexName, item.Size)
	}
	if s.from != p.have || s.from == 0 {
		if err := p.restart(s.tag); err != nil {
			return err
		}
	}
	if _, err := io.CopyBuffer(p, io.LimitReader(s, item.Size-p.have+1), make([]byte, 256<<10)); err != nil {
		return err
	}
	if p.have != item.Size {
		return p.reject("%s does not have the %d bytes that %s lists: one of them was changed or damaged; ask the owner of the catalog", item.File, item.Size, indexName)
	}
	return nil
}

// verifyItem verifies the package in f and compares it with its item.
func (c *Catalog) verifyItem(ctx context.Context, item Item, f *os.File) (staging.Facts, error) {
	facts, err := verify(ctx, f, item.Size, c.trust)
	if err != nil {
		return facts, err
	}
	if (facts.Service != "") != item.OfServices() || item.OfServices() && facts.Service != item.Name {
		return facts, model.Problemf(model.Refused, "%s is a package of %s, which does not match its entry in %s: ask the owner of the catalog to build it again", item.File, cmp.Or(facts.Service, staging.Product), indexName)
	}
	if facts.Version != item.Version {
		return facts, model.Problemf(model.Refused, "%s has version %s, but %s lists %s: ask the owner of the catalog", item.File, facts.Version, indexName, item.Version)
	}
	if have := platforms(facts); !slices.Equal(have, slices.Sorted(slices.Values(item.Platforms))) {
		return facts, model.Problemf(model.Refused, "%s is for %v, but %s lists %v: ask the owner of the catalog", item.File, have, indexName, item.Platforms)
	}
	if !slices.Equal(services(facts), item.Services) {
		return facts, model.Problemf(model.Refused, "the services of %s or their rules differ from those in %s: ask the owner of the catalog to build it again", item.File, indexName)
	}
	return facts, nil
}

func verify(ctx context.Context, r io.ReaderAt, size int64, trust staging.Trust) (staging.Facts, error) {
	p, err := staging.OpenContext(ctx, r, size, archivefile.DefaultLimits())
	if err != nil {
		return staging.Facts{}, err
	}
	return p.Verify(ctx, trust)
}
