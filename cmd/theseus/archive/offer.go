package archive

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/catalog"
)

// Offer returns the catalog's newest stable version and the candidate intermediate versions for a plan, if
// there is a catalog.
func (f *CatalogFlags) Offer(c *cobra.Command, a *cli.App, to string) (newest string, versions []string, err error) {
	if f.where == "" {
		return "", nil, nil
	}
	in, err := f.Open(c.Context(), a)
	if err != nil {
		return "", nil, err
	}
	if item, err := in.Find(staging.Product); err == nil {
		newest = item.Version
	}
	return newest, latest(in.Items(), to), nil
}

// latest returns the candidate versions for an upgrade path: the target (to), the latest release of each
// minor version, and earlier releases whose upgrade rules differ from that one's. items are sorted newest
// first.
func latest(items []catalog.Item, to string) (releases []string) {
	seen := map[string]bool{}
	for _, it := range items {
		if it.OfServices() {
			continue
		}
		core, _, _ := strings.Cut(it.Version, "+")
		core, _, pre := strings.Cut(core, "-")
		rules := it.Release()
		rules.Version = core[:strings.LastIndex(core, ".")]
		line, release := rules.String(), !pre
		if it.Version == strings.TrimPrefix(to, "v") || release && !seen[line] {
			releases = append(releases, it.Release().String())
		}
		seen[line] = seen[line] || release
	}
	return releases
}
