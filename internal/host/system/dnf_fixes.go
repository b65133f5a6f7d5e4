package system

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
)

var cveReference = regexp.MustCompile(`^CVE-\d{4}-\d{4,19}$`)

// advisories returns the IDs in `dnf updateinfo list`, by package and version.
func advisories(ctx context.Context, options ...string) (map[string]map[string][]string, error) {
	out, err := run(ctx, "dnf", slices.Concat(dnfCached, dnfUnlocked, []string{"--quiet", "updateinfo", "list", "--all"}, options)...)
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

func (dnf) readFixes(ctx context.Context, _ Patch, changes []model.PackageChange, _ readings, _ bool) (all readings, err error) {
	described, err := advisories(ctx)
	if err != nil {
		return nil, err
	}
	references, err := advisories(ctx, "--with-cve")
	if err != nil {
		return nil, err
	}
	for _, one := range changes {
		r := reading{Updates: []model.PackageChange{one}, Expires: time.Now().Add(24 * time.Hour)} // advisories get amended
		for version, ids := range references[one.Name] {
			if !isNew(one) && one.To != replaced && compareRPM(version, one.From) > 0 && compareRPM(version, one.To) <= 0 {
				r.CVEs = append(r.CVEs, ids...)
			}
		}
		slices.Sort(r.CVEs)
		r.CVEs = slices.DeleteFunc(slices.Compact(r.CVEs), func(id string) bool { return !cveReference.MatchString(id) })
		switch {
		case isNew(one):
		case described[one.Name][one.To] == nil:
			r.Unknown = "no advisory describes the new version"
		case one.Security && len(r.CVEs) == 0:
			r.Unknown = "the security advisory has no CVE reference"
		}
		all = append(all, r)
	}
	return all, nil
}
