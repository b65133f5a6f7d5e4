package patch

import (
	"context"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// This file finds the units that maintainer scripts stop. Such a script may change their data next, so they must really be down.

var (
	stopCall = lazyregexp.New(`(?m)^[^#\n]*\b(?:(?:systemctl|deb-systemd-invoke)(?: +-\S+)* +stop +([^|&;>\n]+)|` +
		`(?:(?:invoke-rc\.d|service)(?: +-\S+)* +|init\.d/)(\S+) +stop\b)`)
	// removalBranch matches the usual forms of a branch that no update takes.
	removalBranch = lazyregexp.New(`(?ms)^\s*if [^|\n]*"\$1" = "?(?:remove|purge)"? \][^|\n]*\n.*?^\s*(?:fi|else|elif)\b|` +
		`^\s*(?:(?:remove|purge|deconfigure)\|?)+\).*?;;`)
)

var (
	// stopByPath matches the calls that get past the shield's stand-in for systemctl.
	stopByPath = lazyregexp.New(`(?m)^[^#\n]*bin/systemctl(?: +-\S+)* +stop +([^|&;>\n]+)`)
	expansion  = lazyregexp.New(`\$\{[^}]*\}|\$[\w@*]+|\$\(.*|` + "`.*")
	assignment = lazyregexp.New(`(?m)(?:^|[\s;])(\w+)=("[^"]*"|'[^']*'|[^\s;]*)|\bfor (\w+) in ([^;\n]*)`)
)

func stoppedByScript(script string) []string {
	script = removalBranch.ReplaceAllString(script, "")
	calls := stopCall.FindAllStringSubmatch(script, -1)
	for _, call := range stopByPath.FindAllStringSubmatch(script, -1) {
		names := expansion.ReplaceAllStringFunc(call[1], func(variable string) string { return valuesOf(variable, script) })
		if names != call[1] {
			calls = append(calls, []string{call[0], strings.ReplaceAll(names, `"`, ""), ""})
		}
	}
	return calledUnits(calls)
}

// valuesOf returns the words that a script assigns to a variable. If they are computed, it returns the pattern of any name.
func valuesOf(variable, script string) string {
	var values []string
	for _, m := range assignment.FindAllStringSubmatch(script, -1) {
		if m[1]+m[3] == strings.Trim(variable, "${}") {
			values = append(values, strings.Trim(m[2]+m[4], `'"`))
		}
	}
	if len(values) == 0 || slices.ContainsFunc(values, expansion.MatchString) {
		return "*"
	}
	return strings.Join(values, " ")
}

// newStops returns host.Frozen.Stops for the debs of a patch.
func newStops(ctx context.Context, p pkgmgr.Patch) map[string][]string {
	stops := map[string][]string{}
	for name, script := range apt.NewScripts(ctx, p) {
		stops[name] = stoppedByScript(script)
	}
	return stops
}

// scriptStops returns the patterns of the units that each of some updates stops. An update runs the installed prerm and postrm, and
// the new preinst and postinst. Without the new deb, as in a dry run, the installed ones stand in for those.
func scriptStops(pending []model.PackageChange, ofNew map[string][]string) map[string][]string {
	units := map[string][]string{}
	names := system.NamesOf(pending)
	var unread []string
	for _, name := range names {
		stops, read := ofNew[system.BareName(name)]
		units[name] = slices.Clone(stops)
		if !read {
			unread = append(unread, name)
		}
	}
	for kind, owners := range map[string][]string{"prerm": names, "postrm": names, "preinst": unread, "postinst": unread} {
		if len(owners) == 0 {
			continue
		}
		for name, script := range apt.ControlFiles(owners, kind) {
			units[name] = append(units[name], stoppedByScript(script)...)
		}
	}
	return units
}

// stoppedUnit returns a unit of a running service that a script stops, or "".
func (f footprint) stoppedUnit(r running) string {
	for _, name := range slices.Concat(r.vitalUnits(), r.unit.Names) {
		if name != "" && matchesAny(f.stops, name) {
			return name
		}
	}
	return ""
}
