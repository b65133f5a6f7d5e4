package catalog

import (
	"context"
	"io"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// Facts returns the facts in the signed manifest of an item's package, such as its migrations. The index cannot hold
// them: released readers refuse a new field, and an index of an earlier release would seem to list none.
//
// Facts reads only the start of a package, unless the manifest and the signature are not there.
func (c *Catalog) Facts(ctx context.Context, item Item) (staging.Facts, error) {
	proof, found := c.opening(ctx, item)
	if found {
		facts, err := proof.Verify(c.trust)
		if err == nil && facts.Version == item.Version {
			return facts, nil
		}
	}
	// A download retries, and explains any fault.
	dir, err := os.MkdirTemp("", "theseus-catalog-")
	if err != nil {
		return staging.Facts{}, model.Problemf(model.Unavailable, "create a temporary directory for %s: %w", item.Reference(), err)
	}
	defer os.RemoveAll(dir)
	return c.Download(ctx, item, filepath.Join(dir, filepath.Base(item.File)), nil)
}

// opening returns the proof at the start of an item's package, if it can be read there.
func (c *Catalog) opening(ctx context.Context, item Item) (proof staging.Proof, found bool) {
	s, err := c.source.open(ctx, item.File, 0, "")
	if err != nil {
		return proof, false
	}
	defer s.Close()
	var opening staging.Opening
	in, buffer := io.LimitReader(s, item.Size), make([]byte, 32<<10)
	for !opening.Ended() {
		n, err := in.Read(buffer)
		proof, found = opening.Add(buffer[:n])
		if err != nil {
			break
		}
	}
	return proof, found
}
