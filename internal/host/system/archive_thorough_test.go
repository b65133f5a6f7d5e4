//go:build thorough

package system

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

// A host has the oldest builds in Debian's archive. dpkg's own parser says which ids their updates name.
func TestDebianArchive_Fixes(t *testing.T) {
	h := &realHost{Host: &fakehost.Host{T: t}, patch: Patch{Dir: t.TempDir(), Manager: apt{}}}
	p, ctx, arch := h.patch, t.Context(), h.sh("dpkg --print-architecture")
	h.sh("command -v dpkg-parsechangelog")
	g := Gatherer{Dir: p.Dir, Tell: func(text string) { t.Log(text) }}
	h.Check(g.refresh(ctx, []string{arch}))
	ssl, kernel := "libssl3t64", "linux-image-cloud-"+arch
	if osRelease("VERSION_ID") == "12" {
		ssl = "libssl3"
	}
	offered, err := p.binaries(ctx, ssl, kernel, "dpkg")
	h.Check(err)
	host := model.Host{Name: "n1", HostStatus: model.HostStatus{Installed: versions{}}}
	for _, b := range offered { // newest first
		host.Installed[b.name+":"+arch] = b.version
	}
	debs, err := g.Gather(ctx, []model.Host{host})
	h.Check(err)
	upgrade, err := simulateUpgrade(ctx, p.aptOptions())
	h.Check(err)

	for name, withChangelog := range map[string]string{ssl: ssl + "_*", kernel: "linux-image-[0-9]*"} {
		one := model.PackageChange{Name: name, From: host.Installed[name+":"+arch], To: upgrade.version(name)}
		if one.To == "" || one.To == one.From {
			t.Logf("the archive has only one build of %s, as after a point release", name)
			continue
		}
		want := strings.Fields(h.sh("cd " + t.TempDir() + "; dpkg-deb -x " + debs + "/" + withChangelog + ` .; export LC_ALL=C
			zcat $(ls usr/share/doc/*/changelog*.gz | head -n 1) | dpkg-parsechangelog -l - -S Changes --since ` + one.From + ` 2>/dev/null |
			grep -oE 'CVE-[0-9]{4}-[0-9]{4,}' | sort -u`))
		groups, _ := bySource([]model.PackageChange{one}, offered, offered)
		got, _ := p.readSource(ctx, groups[0], true)
		t.Logf("%s %s -> %s names %d ids", name, one.From, one.To, len(want))
		if !slices.Equal(got.CVEs, want) || got.Unknown != "" {
			t.Errorf("%s: got %v %s, want %v", name, got.CVEs, got.Unknown, want)
		}
	}
}
