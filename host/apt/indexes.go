package apt

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/mail"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
)

// index is one list of packages in apt's sources.
type index struct {
	pkgmgr.Repository
	entry   string // the file that names its source
	fetched bool

	origin, label, suite, codename, version string // from its Release file
}

// indexes holds the lists by their addresses, as `apt-cache policy` prints them.
type indexes map[string]index

// readIndexes does not need apt's cache, and so takes only milliseconds.
func readIndexes(ctx context.Context, options []string) (indexes, error) {
	out, err := pkgmgr.Run(ctx, "apt-get", slices.Concat(options, []string{"indextargets", "--no-release-info"})...)
	all := indexes{}
	for paragraph := range strings.SplitSeq(out, "\n\n") {
		if target := parseFields(paragraph); target["Identifier"] == "Packages" {
			all[target["Description"]] = readIndex(target)
		}
	}
	return all, err
}

func readIndex(target map[string]string) index {
	prefix := target["Filename"]
	for range strings.SplitSeq(target["MetaKey"], "/") { // each slash of an address is an underscore in its file's name
		prefix = prefix[:max(0, strings.LastIndex(prefix, "_"))]
	}
	text := cmp.Or(disk.ReadText(prefix+"_InRelease"), disk.ReadText(prefix+"_Release"))
	text, _, _ = strings.Cut(text, "-----BEGIN PGP SIGNATURE") // that may have a field Version too
	f := parseFields(text)
	x := index{origin: f["Origin"], label: f["Label"], suite: f["Suite"], codename: f["Codename"], version: f["Version"]}
	x.Address = target["Description"]
	x.Date, _ = mail.ParseDate(f["Date"]) // the field may be missing
	if x.origin+x.label+x.codename != "" {
		// Debian renames its suites, and those of Ubuntu share a codename.
		_, pocket, _ := strings.Cut(x.suite, "-")
		x.Name = strings.Join([]string{x.origin, x.label, x.codename, pocket, target["MetaKey"]}, ",")
	}
	entry := target["Sourcesentry"]
	x.entry = entry[:max(0, strings.LastIndex(entry, ":"))]
	lists, _ := filepath.Glob(prefix + "_*") // apt escapes the special characters
	x.fetched = len(lists) > 0
	return x
}

// parseFields returns the first line of each control field.
func parseFields(text string) map[string]string {
	fields := map[string]string{}
	for line := range strings.Lines(text) {
		if name, value, is := strings.Cut(line, ":"); is {
			fields[name] = strings.TrimSpace(value)
		}
	}
	return fields
}

func (x index) isSecurity() bool {
	return SecurityRelease.MatchString("a=" + x.suite + ",n=" + x.codename + ",l=" + x.label)
}

// pointReleasePause is the pkgmgr.Archive.Pause of Debian's stable suite.
const pointReleasePause = 180 * 24 * time.Hour

// archives returns the newest index of each archive whose age shows a mirror that has stopped.
func (all indexes) archives() []pkgmgr.Archive {
	var security, otherSecurity, updates pkgmgr.Archive
	id := pkgmgr.OSRelease("ID")
	for _, x := range all {
		renew := func(a *pkgmgr.Archive, pause time.Duration) {
			if x.Date.After(a.Date) {
				*a = pkgmgr.Archive{Name: cmp.Or(x.suite, x.codename, x.label), Date: x.Date, Pause: pause}
			}
		}
		switch {
		case x.isForeign():
		case x.isSecurity() && strings.EqualFold(x.origin, id):
			renew(&security, pkgmgr.UpdatesPause)
		case x.isSecurity():
			renew(&otherSecurity, pkgmgr.UpdatesPause)
		case x.origin == "Ubuntu" && strings.HasSuffix(x.suite, "-updates"):
			renew(&updates, pkgmgr.UpdatesPause)
		case x.origin == "Debian" && x.suite == "stable": // the older suites come to rest
			renew(&updates, pointReleasePause)
		}
	}
	return []pkgmgr.Archive{cmp.Or(security, otherSecurity), updates}
}

// copySources gives p its own copy of apt's sources, because apt finds a list by the address of its mirror.
func copySources(ctx context.Context, p pkgmgr.Patch) error {
	all, err := readIndexes(ctx, nil)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(p.File("sources"), 0o700); err != nil { // an address may hold a password
		return err
	}
	files := map[string]bool{}
	for _, x := range all {
		files[x.entry] = true
	}
	for i, file := range slices.Sorted(maps.Keys(files)) {
		format := ".list"
		if filepath.Ext(file) == ".sources" {
			format = ".sources"
		}
		if err := CopyChecked(file, p.File(fmt.Sprintf("sources/%04d%s", i, format)), ""); err != nil {
			return err
		}
	}
	return Configure(p, fmt.Sprintf("Dir::Etc::sourcelist \"/dev/null\";\nDir::Etc::sourceparts %q;\n", p.File("sources")))
}
