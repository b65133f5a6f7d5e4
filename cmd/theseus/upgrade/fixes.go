package upgrade

import (
	"io"
	"maps"
	"slices"

	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/host/hazard"
	"github.com/theseusd/theseus/model"
)

// namedFixes writes the first CVE ids of each group of packages, and the packages whose ids are unknown.
func namedFixes(w io.Writer, names []string, work []*model.HostWork) {
	named, unknown := map[string][]string{}, map[string][]string{} // the hosts, by line
	for i, name := range names {
		if work[i] == nil {
			continue
		}
		for _, f := range work[i].Fixes {
			packages := hazard.List(f.Packages, 2) + ": "
			if line := packages + hazard.List(f.CVEs, 3); len(f.CVEs) > 0 {
				named[line] = append(named[line], name)
			}
			if line := packages + f.Unknown; f.Unknown != "" {
				unknown[line] = append(unknown[line], name)
			}
		}
	}
	withHosts := func(hosts map[string][]string) (lines []string) {
		for _, line := range slices.Sorted(maps.Keys(hosts)) {
			lines = append(lines, line+" ("+hazard.List(hosts[line], 3)+")")
		}
		return lines
	}
	if len(named)+len(unknown) > 0 {
		table.Row(w, "")
	}
	if len(named) > 0 {
		table.Said(w, "CVEs", append(withHosts(named), "these are the fixes that the updates name, not a scan; -o json has all ids")...)
	}
	table.Said(w, "CVEs unknown", withHosts(unknown)...)
}
