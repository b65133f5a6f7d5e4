//go:build thorough

package apt_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

// A host has the oldest builds in Debian's archive. dpkg's own parser says which ids their updates name.
func TestDebianArchive_Fixes(t *testing.T) {
	h := &fakehost.Host{T: t}
	sh := func(script string) string {
		out, err := pkgmgr.Run(t.Context(), "sh", "-ec", script)
		h.Check(err)
		return strings.TrimSpace(out)
	}
	p, ctx, arch := pkgmgr.Patch{Dir: t.TempDir(), Manager: apt.Manager{}}, t.Context(), sh("dpkg --print-architecture")
	sh("command -v dpkg-parsechangelog")
	g := apt.Gatherer{Dir: p.Dir, Tell: func(text string) { t.Log(text) }}
	h.Check(apt.Configure(p, apt.WithoutHooks+`Dir::State::status "/dev/null";`))
	h.Check(apt.UpdateLists(ctx, apt.Options(p)...))
	ssl, kernel := "libssl3t64", "linux-image-cloud-"+arch
	if pkgmgr.OSRelease("VERSION_ID") == "12" {
		ssl = "libssl3"
	}
	offered, err := apt.Binaries(ctx, p, ssl, kernel, "dpkg")
	h.Check(err)
	host := model.Host{Name: "n1", HostStatus: model.HostStatus{Installed: pkgmgr.Versions{}}}
	for _, b := range offered { // newest first
		name, version := b.Build()
		host.Installed[name+":"+arch] = version
	}
	debs, err := g.Gather(ctx, []model.Host{host})
	h.Check(err)
	upgrade, err := apt.SimulateUpgrade(ctx, apt.Options(p))
	h.Check(err)

	for name, withChangelog := range map[string]string{ssl: ssl + "_*", kernel: "linux-image-[0-9]*"} {
		one := model.PackageChange{Name: name, From: host.Installed[name+":"+arch], To: upgrade.Version(name)}
		if one.To == "" || one.To == one.From {
			t.Logf("the archive has only one build of %s, as after a point release", name)
			continue
		}
		want := strings.Fields(sh("cd " + t.TempDir() + "; dpkg-deb -x " + debs + "/" + withChangelog + ` .; export LC_ALL=C
			zcat $(ls usr/share/doc/*/changelog*.gz | head -n 1) | dpkg-parsechangelog -l - -S Changes --since ` + one.From + ` 2>/dev/null |
			grep -oE 'CVE-[0-9]{4}-[0-9]{4,}' | sort -u`))
		groups, _ := apt.BySource([]model.PackageChange{one}, offered, offered)
		got, _ := apt.ReadSource(ctx, p, groups[0], true)
		t.Logf("%s %s -> %s names %d ids", name, one.From, one.To, len(want))
		if !slices.Equal(got.CVEs, want) || got.Unknown != "" {
			t.Errorf("%s: got %v %s, want %v", name, got.CVEs, got.Unknown, want)
		}
	}
}
