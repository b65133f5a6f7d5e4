package installer

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

// wait is the time between the freeze of a patch and its installation.
type wait struct {
	setUp, meanwhile   string // for sh
	withheld           string
	installed, blocked string
}

func (h *realHost) wait(c wait) {
	h.sh(c.setUp)
	frozen, _, err := h.freeze(everything)
	h.Check(err)
	h.sh(c.meanwhile)
	h.config, err = system.ParseConfig([]byte(h.Read("/etc/host.yaml")))
	h.Check(err)
	h.Check(h.patch.AddWithheld(strings.Fields(c.withheld)))
	h.Check(Recheck(h.Context(), h.patch, h.config, frozen))
	fakehost.Equal(h.Host, strings.Join(h.patch.Blocked(frozen), " "), c.blocked)
	h.Says(h.install(frozen), "")
	fakehost.Equal(h.Host, strings.ReplaceAll(fmt.Sprint(h.installed()), "-1", ""), "map["+c.installed+"]")
}

func TestRealApt_HostChanges(t *testing.T) {
	builds := update("db", inSecurity, update("lib", inMain, build{"app", "1", "", ""}, build{"tool", "1", "", ""},
		build{"app", "2", inMain, "Depends: lib (>= 2), new, tool\nRecommends: extra"},
		build{"new", "1", inMain, ""}, build{"extra", "1", inMain, ""})...)
	const (
		all    = "app:2 db:2 extra:1 lib:2 new:1 tool:1"
		onlyDB = "app:1 db:2 lib:1 tool:1"
		move   = "mv /var/repo /var/mirror; sed -i s/repo/mirror/g /etc/apt/sources.list;"
		deb822 = `cd /etc/apt; rm sources.list
			printf 'Types: deb\nURIs: %s\nSuites: ./\nTrusted: yes\n' "$(printf 'file:%s ' /var/repo/book*)" >sources.list.d/a.sources`
	)
	onRealHosts(t, apt.Manager{}, map[string]wait{
		"moved mirror":     {meanwhile: move + "apt-get update", installed: all},
		"moved, old lists": {meanwhile: move, installed: all},
		"moved files": {setUp: deb822, meanwhile: strings.Replace(move, ".list", ".list.d/*", 1) + "apt-get update",
			installed: all},
		"removed source":           {meanwhile: "sed -i /security/!d /etc/apt/sources.list", installed: onlyDB, blocked: "app lib"},
		"hold":                     {meanwhile: "apt-mark hold lib", installed: onlyDB, blocked: "lib app"},
		"pin":                      {meanwhile: pinCommand("lib", "version 2", -1), installed: onlyDB, blocked: "lib app"},
		"exclusion":                {meanwhile: "echo 'exclude: [lib]' >/etc/host.yaml", installed: onlyDB, blocked: "lib app"},
		"removed package":          {meanwhile: "dpkg -r app", installed: "db:2 lib:2 tool:1"},
		"removed dependency":       {meanwhile: "dpkg -r tool", installed: "app:1 db:2 lib:2", blocked: "app"},
		"new one withheld":         {withheld: "new", installed: "app:1 db:2 lib:2 tool:1", blocked: "app"},
		"its user withheld":        {withheld: "app", installed: "app:1 db:2 lib:2 tool:1", blocked: "app"},
		"recommended one withheld": {withheld: "extra", installed: "app:2 db:2 lib:2 new:1 tool:1"},
	}, func(h *realHost, c wait) {
		h.debian(builds)
		h.wait(c)
	})
}

func (h *realHost) wantWithdrawn(frozen []model.PackageChange, want string) {
	h.Helper()
	h.Check(h.patch.Manager.Refresh(h.Context()))
	names, err := h.patch.WithFate(h.Context(), pkgmgr.Withdrawn, frozen)
	h.Check(err)
	fakehost.Equal(h.Host, strings.Join(names, " "), want)
}

// In each case, the builds replace an archive with version 2 of lib, which needs the new package lib2.
func TestRealApt_Withdrawn(t *testing.T) {
	lib := func(version, source, fields string) []build { return []build{{"lib", version, source, fields}} }
	const move = "mv /var/repo /var/mirror; sed -i s/repo/mirror/ /etc/apt/sources.list;"
	onRealHosts(t, apt.Manager{}, map[string]story{
		"offered":              {builds: lib("2", inMain, "")},
		"older":                {builds: lib("1", inMain, ""), want: "lib"},
		"gone":                 {want: "lib"},
		"superseded":           {builds: lib("3", inMain, "")},
		"elsewhere":            {builds: lib("2", inSecurity, "")},
		"superseded elsewhere": {builds: lib("3", inSecurity, "")},
		"backport":             {builds: lib("3", inBackports, ""), want: "lib"},
		"next release":         {builds: lib("3", "trixie", ""), want: "lib"},
		"halted":               {builds: lib("2", inMain, "Phased-Update-Percentage: 0"), want: "lib"},
		"phased":               {builds: lib("2", inMain, "Phased-Update-Percentage: 10")},
		"new mirror":           {meanwhile: move, want: "lib"},
		"lagging mirror":       {meanwhile: "sed -i 's/Tue, 02 Jan 2024/Mon, 02 Jan 2023/' /var/repo/*/Release;" + move},
	}, func(h *realHost, s story) {
		installed := build{"lib", "1", "", ""}
		h.debian([]build{installed, {"lib", "2", inMain, "Depends: lib2"}, {"lib2", "2", inMain, ""}})
		frozen, _, err := h.freeze(everything)
		h.Check(err)
		h.Files("-/var/repo", "-/etc/apt/sources.list", "-/var/cache/apt")
		h.debian(append(s.builds, installed))
		h.sh("sed -i 's/Mon, 01/Tue, 02/' /var/repo/*/Release;" + s.meanwhile)
		h.wantWithdrawn(frozen, s.want)
	})
}

// The repository lists series 2, and a pin keeps the host on series 1. It then loses the frozen 1.1.
func TestRealApt_WithdrawnInPinnedSeries(t *testing.T) {
	lib := func(versions ...string) (all []build) {
		for _, version := range versions {
			all = append(all, build{"lib", version, inMain, ""})
		}
		return append(all, build{"lib", "1.0", "", ""})
	}
	onRealHosts(t, apt.Manager{}, map[string]story{
		"only the other series": {builds: lib("2.0"), want: "lib"},
		"new in that series":    {builds: lib("2.0", "2.1"), want: "lib"},
		"new in its own":        {builds: lib("1.2", "2.0")},
	}, func(h *realHost, s story) {
		h.debian(lib("1.1", "2.0"))
		h.sh(pinCommand("lib", "version 1.*", 600))
		frozen, _, err := h.freeze(everything)
		h.Check(err)
		h.Files("-/var/repo", "-/etc/apt/sources.list", "-/var/cache/apt")
		h.debian(s.builds)
		h.sh("sed -i 's/Mon, 01/Tue, 02/' /var/repo/*/Release")
		h.wantWithdrawn(frozen, s.want)
	})
}

func TestRealDnf_Withdrawn(t *testing.T) {
	builds := update("lib", inMain, update("db", inMain, update("app", inMain, build{"db", "3", "later", ""})...)...)
	onRealHosts(t, dnf.Manager{}, map[string][]build{"one of three": builds}, func(h *realHost, builds []build) {
		h.redHat(builds)
		frozen, _, err := h.freeze(everything)
		h.Check(err)
		h.sh("cd /var/repo/" + inMain + "; rm lib* db*; cp ../later/* .; createrepo_c .")
		h.wantWithdrawn(frozen, "lib")
	})
}
