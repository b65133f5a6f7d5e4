package dnf

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/os/rpm"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

var cveReference = lazyregexp.New(`^CVE-\d{4}-\d{4,19}$`)

// advisories returns the IDs in `dnf updateinfo list`, by package and version.
func advisories(ctx context.Context, options ...string) (map[string]map[string][]string, error) {
	out, err := pkgmgr.Run(ctx, "dnf", slices.Concat(cached, unlocked, []string{"--quiet", "updateinfo", "list", "--all"}, options)...)
	all := map[string]map[string][]string{}
	for _, m := range advisoryRow.FindAllStringSubmatch(out, -1) {
		name := rpmName(m[2], m[4])
		if all[name] == nil {
			all[name] = map[string][]string{}
		}
		all[name][m[3]] = append(all[name][m[3]], strings.Fields(m[0][1:])[0])
	}
	return all, err
}

// ReadFixes implements pkgmgr.Manager.
func (Manager) ReadFixes(ctx context.Context, _ pkgmgr.Patch, changes []model.PackageChange,
	_ pkgmgr.CVEReadings, _ bool) (all pkgmgr.CVEReadings, err error) {
	described, err := advisories(ctx)
	if err != nil {
		return nil, err
	}
	references, err := advisories(ctx, "--with-cve")
	if err != nil {
		return nil, err
	}
	for _, one := range changes {
		r := pkgmgr.CVEReading{Updates: []model.PackageChange{one}, Expires: time.Now().Add(24 * time.Hour)} // advisories get amended
		for version, ids := range references[one.Name] {
			isUpdate := !system.IsNew(one) && one.To != pkgmgr.Replaced
			if isUpdate && rpm.Compare(version, one.From) > 0 && rpm.Compare(version, one.To) <= 0 {
				r.CVEs = append(r.CVEs, ids...)
			}
		}
		slices.Sort(r.CVEs)
		r.CVEs = slices.DeleteFunc(slices.Compact(r.CVEs), func(id string) bool { return !cveReference.MatchString(id) })
		switch {
		case system.IsNew(one):
		case described[one.Name][one.To] == nil:
			r.Unknown = "no advisory describes the new version"
		case one.Security && len(r.CVEs) == 0:
			r.Unknown = "the security advisory has no CVE reference"
		}
		all = append(all, r)
	}
	return all, nil
}

// Mentions covers each installed version of a kernel.
func (Manager) Mentions(ctx context.Context, id string, packages pkgmgr.Versions) (all []system.Mention, err error) {
	const separator = "\x1e"
	args := []string{"--query", "--queryformat", separator + `%{NAME} %|EPOCH?{%{EPOCH}:}|%{VERSION}-%{RELEASE} [%{CHANGELOGTEXT}\n]`, "--"}
	out, err := pkgmgr.Run(ctx, "rpm", append(args, slices.Sorted(maps.Keys(packages))...)...)
	for record := range strings.SplitSeq(out, separator) {
		if f := strings.SplitN(record, " ", 3); len(f) == 3 && f[2] != "" {
			named := slices.Contains(deb.CVEs([]deb.Entry{{Text: f[2]}}), id)
			all = append(all, system.Mention{Package: f[0], Version: strings.TrimPrefix(f[1], "0:"), Named: named})
		}
	}
	return all, err
}
