package system

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
)

// Mention says whether the changelog of an installed package names a CVE id.
type Mention struct {
	Package, Version string
	Named            bool
}

// Mentions looks for a CVE id in the changelogs of installed packages. It leaves out a package without a readable
// changelog, and needs no root.
func Mentions(ctx context.Context, m Manager, id string, names []string) ([]Mention, error) {
	installed, err := m.versions(ctx)
	maps.DeleteFunc(installed, func(name, _ string) bool { return !slices.Contains(names, name) })
	if err != nil || len(installed) == 0 {
		return nil, err
	}
	return m.mentions(ctx, id, installed)
}

func (apt) mentions(ctx context.Context, id string, packages versions) (all []Mention, err error) {
	for _, name := range slices.Sorted(maps.Keys(packages)) {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		if entries := installedChangelog(name); entries != nil {
			all = append(all, Mention{name, packages[name], slices.Contains(deb.CVEs(entries), id)})
		}
	}
	return all, nil
}

func installedChangelog(name string) []deb.Entry {
	f, err := os.Open(docDir + name + "/changelog.Debian.gz")
	if err != nil {
		f, err = os.Open(docDir + name + "/changelog.gz") // of a native package
	}
	if err != nil {
		return nil
	}
	defer f.Close()
	text, _ := gunzip(f) // a damaged changelog has no entries
	return deb.ParseChangelog(text)
}

// mentions covers each installed version of a kernel.
func (dnf) mentions(ctx context.Context, id string, packages versions) (all []Mention, err error) {
	const separator = "\x1e"
	args := []string{"--query", "--queryformat", separator + `%{NAME} %|EPOCH?{%{EPOCH}:}|%{VERSION}-%{RELEASE} [%{CHANGELOGTEXT}\n]`, "--"}
	out, err := run(ctx, "rpm", append(args, slices.Sorted(maps.Keys(packages))...)...)
	for record := range strings.SplitSeq(out, separator) {
		if f := strings.SplitN(record, " ", 3); len(f) == 3 && f[2] != "" {
			all = append(all, Mention{f[0], strings.TrimPrefix(f[1], "0:"), slices.Contains(deb.CVEs([]deb.Entry{{Text: f[2]}}), id)})
		}
	}
	return all, err
}
