package patch

import (
	"cmp"
	"fmt"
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

// sourceChange is the update of the packages that are built from one source package, on some hosts.
type sourceChange struct{ source, from, to, security, hosts string }

// packageChanges writes each distinct change of a package once, with its hosts. Without -o wide, it only counts more than a few.
func packageChanges(w io.Writer, order model.HostRun, hosts []hostRow) {
	names := map[model.PackageChange][]string{}
	sources := map[string]string{}
	for _, h := range hosts {
		maps.Copy(sources, h.work.Sources)
		for _, p := range h.work.Packages {
			p.SecurityUnknown = !p.Security && (p.SecurityUnknown || order.Offline) // records below protocol level 9 lack the mark
			names[p] = append(names[p], h.name)
		}
	}
	if len(names) == 0 {
		return
	}
	if len(names) > namesShown && !table.Wide(w) {
		table.Brief(w, "packages", countChanges(order, slices.Collect(maps.Keys(names)))+"; -o wide lists them")
		table.Brief(w, "CVEs", countFixes(hosts))
		return
	}
	groups := map[sourceChange][]string{}
	for p, on := range names {
		g := sourceChange{cmp.Or(sources[p.Name], p.Name), cmp.Or(p.From, "(new)"), p.To, table.Yes(p.Security), table.List(w, on, 2*namesShown)}
		if p.SecurityUnknown {
			g.security = "unknown"
		}
		groups[g] = append(groups[g], p.Name)
	}
	sourceTable(w, groups)
	table.Row(w, "")
	namedFixes(w, hosts)
}

// sourceTable writes a row for each package, and names the source in the first row of its group.
func sourceTable(w io.Writer, groups map[sourceChange][]string) {
	var rows [][]string
	for _, g := range slices.SortedFunc(maps.Keys(groups), func(a, b sourceChange) int { return cmp.Compare(fmt.Sprint(a), fmt.Sprint(b)) }) {
		slices.Sort(groups[g])
		for i, name := range groups[g] {
			if i > 0 {
				g.source = ""
			}
			rows = append(rows, []string{g.source, name, g.from, g.to, g.security, g.hosts})
		}
	}
	table.Grid(w, []string{"+SOURCE", "PACKAGE", "FROM", "TO", "SECURITY", "HOSTS"}, rows)
}

// countChanges counts a package once, even if the hosts have different versions of it.
func countChanges(order model.HostRun, changes []model.PackageChange) string {
	var counts []string
	number := func(fits func(model.PackageChange) bool) int {
		names := map[string]bool{}
		for _, p := range changes {
			if fits(p) {
				names[p.Name] = true
			}
		}
		return len(names)
	}
	count := func(what string, fits func(model.PackageChange) bool) {
		if n := number(fits); n > 0 {
			counts = append(counts, fmt.Sprint(n, " ", what))
		}
	}
	count("in all", func(model.PackageChange) bool { return true })
	count("new", func(p model.PackageChange) bool { return p.From == "" })
	count("removed", func(p model.PackageChange) bool { return p.To == model.PackageRemoved })
	if !order.Undo {
		security := "security"
		if n := number(func(p model.PackageChange) bool { return p.Security && p.From == "" }); n > 0 {
			security += fmt.Sprintf(" (%d of them new)", n) // `host list` counts only installed packages
		}
		count(security, func(p model.PackageChange) bool { return p.Security })
		count("without security data", func(p model.PackageChange) bool { return p.SecurityUnknown })
	}
	return strings.Join(counts, ", ")
}
