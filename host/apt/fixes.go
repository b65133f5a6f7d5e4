package apt

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// binary is one version of a binary package.
type binary struct {
	name, version, arch   string
	source, sourceVersion string
	builtUsing            string
	file                  string // its path in the archive
	size                  int64
	unpacked              int64 // its Installed-Size in bytes, or 0
}

// parseBinaries reads paragraphs of control fields.
func parseBinaries(text string) (all []binary) {
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		fields := parseFields(paragraph)
		b := binary{name: fields["Package"], version: fields["Version"], arch: fields["Architecture"], file: fields["Filename"]}
		b.size, _ = strconv.ParseInt(fields["Size"], 10, 64)         // an installed package has none
		kib, _ := strconv.ParseInt(fields["Installed-Size"], 10, 48) // the field is optional
		b.unpacked = kib << 10
		b.builtUsing = fields["Built-Using"]
		source, version, _ := strings.Cut(fields["Source"], " ")
		b.source = cmp.Or(source, b.name)
		b.sourceVersion = cmp.Or(strings.Trim(version, "()"), b.version)
		if strings.HasPrefix(b.source, "linux-signed-") { // its earlier entries are those of "linux", with the binary's versions
			b.sourceVersion = b.version
		}
		if b.version != "" && !strings.HasSuffix(fields["Status"], "config-files") {
			all = append(all, b)
		}
	}
	return all
}

func findBinary(all []binary, name, version string) (binary, bool) {
	for _, b := range all {
		if b.version == version && (name == b.name || name == b.name+":"+b.arch) {
			return b, true
		}
	}
	return binary{}, false
}

// sourceUpdate holds the updates that share the new entries of one changelog.
type sourceUpdate struct {
	span, from string
	updates    []model.PackageChange
	debs       []binary // smallest first
}

var rebuildSuffix = lazyregexp.New(`\+b\d+$`)

// bySource groups changes, with the smallest downloads first. settled holds the changes for which there is nothing to read.
func bySource(changes []model.PackageChange, installed, offered []binary) (groups []sourceUpdate, settled pkgmgr.CVEReadings) {
	for _, one := range changes {
		next, found := findBinary(offered, one.Name, one.To)
		from := installedSource(installed, one, next.source)
		alone := []model.PackageChange{one}
		switch {
		case !found, from == "" && (!system.IsNew(one) || system.HasKernel(alone)):
			settled = append(settled, pkgmgr.FailedCVEReading(alone, errNoVersions))
			continue
		case from == "", isDowngrade(one), system.IsNew(one) && deb.Compare(from, next.sourceVersion) >= 0:
			settled = append(settled, pkgmgr.CVEReading{Updates: alone})
			continue
		}
		span := fmt.Sprint(next.source, " ", from, " ", next.sourceVersion, rebuildSuffix.FindString(one.To))
		i := slices.IndexFunc(groups, func(g sourceUpdate) bool { return g.span == span })
		if i < 0 {
			i = len(groups)
			groups = append(groups, sourceUpdate{span: span, from: from})
		}
		groups[i].updates = append(groups[i].updates, one)
		groups[i].debs = append(groups[i].debs, next)
		slices.SortStableFunc(groups[i].debs, bySize)
	}
	slices.SortStableFunc(groups, func(a, b sourceUpdate) int { return bySize(a.debs[0], b.debs[0]) })
	return groups, settled
}

const errNoVersions = unreadable("there are no two versions of the source package to compare")

func bySize(a, b binary) int { return cmp.Compare(a.size, b.size) }

// installedSource returns the source version that a change replaces, or "". A new package, such as a kernel's image,
// follows the highest installed version of its source.
func installedSource(installed []binary, one model.PackageChange, source string) (version string) {
	if !system.IsNew(one) {
		old, _ := findBinary(installed, one.Name, one.From)
		return old.sourceVersion
	}
	for _, b := range installed {
		if b.source == source && (version == "" || deb.Compare(b.sourceVersion, version) > 0) {
			version = b.sourceVersion
		}
	}
	return version
}

// ReadFixes implements pkgmgr.Manager.
func (Manager) ReadFixes(ctx context.Context, p pkgmgr.Patch, changes []model.PackageChange,
	known pkgmgr.CVEReadings, fetch bool) (pkgmgr.CVEReadings, error) {
	if !disk.Exists(p.File("apt.conf")) { // no freeze has filled p
		if err := copyLists(p); err != nil {
			return nil, err
		}
	}
	offered, err := binaries(ctx, p, system.NamesOf(changes)...)
	if err != nil {
		return nil, err
	}
	groups, all := bySource(changes, parseBinaries(disk.ReadText(DpkgStatus)), offered)
	reusable := map[string]pkgmgr.CVEReading{}
	for _, r := range known {
		if r.Unknown == "" || fetch && !r.Expired() { // debs that are at hand are worth another try
			reusable[r.Span] = r
		}
	}
	for _, g := range groups {
		r, found := reusable[g.span]
		if !found {
			r, found = readSource(ctx, p, g, fetch)
		}
		if found {
			r.Span, r.Updates = g.span, g.updates
			all = append(all, r)
		}
	}
	return all, nil
}

// binaries returns all versions of packages.
func binaries(ctx context.Context, p pkgmgr.Patch, names ...string) ([]binary, error) {
	out, err := pkgmgr.Run(ctx, "apt-cache", slices.Concat(Options(p), []string{"show", "--all-versions", "--"}, names)...)
	return parseBinaries(out), err
}

// wrapperSource matches the sources that only sign or name the build of another source.
var wrapperSource = lazyregexp.New(`-signed\b|^linux-(meta|latest)\b`)

// readSource reads the ids of g. tried is false if the time has run out, or a deb may not be fetched.
func readSource(ctx context.Context, p pkgmgr.Patch, g sourceUpdate, fetch bool) (r pkgmgr.CVEReading, tried bool) {
	var log changelog
	var err error
	for _, b := range g.debs[:min(len(g.debs), 3)] {
		if log, err = changelogOf(ctx, p, b, fetch); err != errNoChangelog {
			break
		}
	}
	if why, lasts := err.(unreadable); lasts {
		return pkgmgr.CVEReading{Unknown: string(why)}, ctx.Err() == nil
	}
	if err != nil {
		return pkgmgr.FailedCVEReading(nil, err), ctx.Err() == nil && err != errNotFetched
	}
	next := g.debs[0]
	all := deb.ParseChangelog(log.text)
	entries, err := deb.Between(all, g.from, next.sourceVersion)
	r.CVEs = deb.CVEs(slices.Concat(entries, deb.ParseChangelog(log.rebuild)))
	switch {
	case len(r.CVEs) > pkgmgr.MaxCVEs:
		r = pkgmgr.CVEReading{Unknown: fmt.Sprintf("the changelog names more than %d ids", pkgmgr.MaxCVEs)}
	case err != nil:
		r.Unknown = err.Error()
	case wrapperSource.MatchString(next.source) && !slices.ContainsFunc(all, func(e deb.Entry) bool { return e.Source == "linux" }):
		r.Unknown = "the changelog of a signed or meta package leaves out the changes of its code"
	}
	return r, true
}
