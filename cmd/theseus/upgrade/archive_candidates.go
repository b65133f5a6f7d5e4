package upgrade

import (
	"strings"

	"github.com/theseusd/theseus/staging/catalog"
)

// Candidates returns the candidate versions for an upgrade path: the target (to), the latest release of each
// minor version, and earlier releases whose upgrade rules differ from that one's. items are sorted newest
// first.
func Candidates(items []catalog.Item, to string) (releases []string) {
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
