package upgrade

import (
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// namedFixes writes the first CVE ids of each group of packages, and the packages whose ids are unknown.
func namedFixes(w io.Writer, hosts []hostRow) {
	named, unknown := map[string][]string{}, map[string][]string{} // the hosts, by line
	for _, h := range hosts {
		for _, f := range h.work.Fixes {
			packages := natural.List(f.Packages, 2) + ": "
			if line := packages + natural.List(f.CVEs, 3); len(f.CVEs) > 0 {
				named[line] = append(named[line], h.name)
			}
			if line := packages + f.Unknown; f.Unknown != "" {
				unknown[line] = append(unknown[line], h.name)
			}
		}
	}
	withHosts := func(hosts map[string][]string) (lines []string) {
		for _, line := range slices.Sorted(maps.Keys(hosts)) {
			lines = append(lines, line+" ("+natural.List(hosts[line], 3)+")")
		}
		return lines
	}
	if len(named) > 0 {
		table.Brief(w, "CVEs", append(withHosts(named), "these are the fixes that the updates name, not a scan; -o json has all ids")...)
	}
	table.Brief(w, "CVEs unknown", withHosts(unknown)...)
}

// countFixes returns the number of CVE ids, and of the packages whose ids are unknown, or "" if there are neither.
func countFixes(hosts []hostRow) string {
	var ids, unknown, parts []string
	for _, h := range hosts {
		for _, f := range h.work.Fixes {
			ids = append(ids, f.CVEs...)
			if f.Unknown != "" {
				unknown = append(unknown, f.Packages...)
			}
		}
	}
	distinct := func(all []string) int { return len(slices.Compact(slices.Sorted(slices.Values(all)))) }
	if len(ids) > 0 {
		parts = append(parts, "the updates name "+model.Counted(distinct(ids), "id")+" (not a scan)")
	}
	if len(unknown) > 0 {
		parts = append(parts, "unknown for "+model.Counted(distinct(unknown), "package"))
	}
	return strings.Join(parts, "; ")
}
