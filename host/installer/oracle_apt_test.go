package installer

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

func pick(r *rand.Rand, choices ...string) string { return choices[r.IntN(len(choices))] }

var drawnNames = []string{"pa", "pb", "pc", "pd", "pe", "pf"}

// drawDebs returns packages that are installed in version 2, with some of the versions 1 to 4 in random suites.
// Most archives are consistent, as Debian's is: two packages that need each other's version are in the same suite.
func drawDebs(r *rand.Rand) []build {
	builds := []build{{"newa", "1", inMain, ""}, {"newb", "1", inSecurity, "Provides: virtual"}}
	consistent := r.IntN(5) > 0
	suites := map[string]string{} // of the previous package, by version
	for i, name := range drawnNames {
		tie := ""
		if i%2 == 1 {
			tie = strings.ReplaceAll(pick(r, "", "Source: @\n", "Source: @\nDepends: @ (= #)\n"), "@", drawnNames[i-1])
		}
		for _, version := range []string{"1", "2", "3", "4"} {
			b := build{name, version, "", strings.ReplaceAll(tie, "#", version)}
			other := drawnNames[(i+1+r.IntN(len(drawnNames)-1))%len(drawnNames)]
			if version == "2" {
				builds = append(builds, b)
			}
			if version > "2" && !strings.Contains(tie, "Depends") && r.IntN(2) == 0 {
				b.fields += pick(r, "Depends: newa", "Depends: newa | newb", "Depends: virtual", "Recommends: newb", "Depends: "+other+" (>= 3)",
					"Breaks: "+other+" (<< 3)", pick(r, "Depends: nowhere", "Conflicts: "+other, "Pre-Depends: newa"))
			}
			if !consistent || !strings.Contains(tie, "Depends") {
				suites[version] = pick(r, inMain, inMain, inSecurity, inSecurity, "bookworm-updates", inBackports, "")
			}
			b.source = suites[version]
			if b.source != "" {
				builds = append(builds, b)
			}
		}
	}
	return builds
}

// drawAptSettings returns commands that configure apt, and the excluded packages.
func drawAptSettings(r *rand.Rand) (script string, exclude []string) {
	script = pick(r, "", "", "", setDefaultRelease, pinCommand("*", "release n="+inSecurity, 400),
		`echo 'APT::Install-Recommends "0";' >/etc/apt/apt.conf;`)
	for _, name := range drawnNames {
		script += pick(r, "", "", "apt-mark auto "+name+";")
		switch r.IntN(12) {
		case 0:
			script += "apt-mark hold " + name + ";"
		case 1:
			exclude = append(exclude, pick(r, name, name, name, "newa"))
		case 2, 3:
			script += pick(r, pinCommand(name, "version 1", 1001), pinCommand(name, "version 3", 995), pinCommand(name, "version 4", -1),
				pinCommand(name, "release n="+inBackports, 600))
		}
	}
	if r.IntN(4) > 0 { // a patch only refuses a removal, so most hosts hold such packages
		script += "for p in $(apt-get -s dist-upgrade | grep ^Remv | cut -d ' ' -f 2); do apt-mark hold $p; done;"
	}
	return script, exclude
}

// The oracle is an operator who holds what a patch must leave out, and then runs apt-get.
func TestRealApt_Oracle(t *testing.T) {
	onRealHosts(t, apt.Manager{}, seeds(aptSeeds), func(h *realHost, r *rand.Rand) {
		builds := drawDebs(r)
		settings, exclude := drawAptSettings(r)
		h.Logf("builds %q\nsettings %s\nexclude %s", builds, settings, exclude)
		h.config.Exclude = exclude
		h.debian(builds)
		h.sh("apt-get update;" + settings + "mkdir /var/saved; cp -a /var/lib /etc/apt /var/saved")
		const restore = "rm -rf /var/lib /etc/apt /var/cache/apt/*.bin; cp -a /var/saved/lib /var; cp -a /var/saved/apt /etc"
		const upgrade = "apt-get -y dist-upgrade || apt-get -y upgrade --with-new-pkgs"
		var whole pkgmgr.Versions
		for _, w := range []way{everything, security, fromDebs} {
			h.sh(restore)
			if w == fromDebs {
				h.sh("rm -f /etc/apt/apt.conf.d/release; echo 'deb [trusted=yes] file:/var/repo/every ./' >/etc/apt/sources.list; apt-get update")
			}
			h.sh("for p in " + strings.Join(exclude, " ") + `; do apt-mark hold $p; done
				while down=$({ apt-get -s dist-upgrade || apt-get -s upgrade; } |
					grep '^Inst .*\[2\] (1 ' | cut -d ' ' -f 2 | grep .); do apt-mark hold $down; done`)
			if w == security {
				h.sh(securityByHand(builds, whole))
			} else {
				h.sh(upgrade)
			}
			want, wantMarks := h.installed(), h.sh("apt-mark showauto")
			if w == everything {
				whole = want
			}
			h.sh(restore)
			changes, leftOut, err := h.freeze(w)
			h.Logf("%s: %v, left out %v, error %v; apt: %v", w, describe(changes), leftOut, err, want)
			switch {
			case w == fromDebs && err != nil && strings.Contains(err.Error(), "add the missing debs"):
				h.sh("echo 'deb [trusted=yes] file:/var/repo/every ./' >/etc/apt/sources.list; rm -f /etc/apt/*.d/pins /etc/apt/*.d/release\n" +
					"apt-get update; ! apt-get -s install " + strings.Join(drawnNames, " "))
			case slices.ContainsFunc(drawnNames, func(name string) bool { return want[name] == "" }):
				h.Fails(err, "would remove")
			default:
				h.Check(err)
				fakehost.Equal(h.Host, h.installExactly(changes), want)
				h.wantNamed(builds, w, changes, leftOut)
				if w != security { // naming a package can make it a manual one
					fakehost.Equal(h.Host, h.sh("apt-mark showauto"), wantMarks)
				}
			}
		}
	})
}

// securityByHand returns the commands that install those updates of a whole upgrade which contain a security build.
func securityByHand(builds []build, whole pkgmgr.Versions) (script string) {
	for _, name := range drawnNames {
		if whole[name] == "2" {
			script += "apt-mark hold " + name + ";"
		}
		if whole[name] == "" { // a patch leaves out, and names, the fix for a package that the whole upgrade would remove
			script += pinCommand(name, "version 2", 999)
		}
	}
	if whole["newa"] == "" { // of two alternatives, a patch takes the one that the whole upgrade takes
		script += pinCommand("newa", "version 1", -1)
	}
	script += "apt-get -y install --only-upgrade"
	for _, b := range builds {
		if b.source == inSecurity && b.version > "2" && b.version <= whole[b.name] {
			script += " " + b.name
		}
	}
	return script
}

// wantNamed checks that a patch has named each security build that the host still lacks, and marked each that it got.
func (h *realHost) wantNamed(builds []build, w way, changes []model.PackageChange, leftOut []string) {
	installed := h.installed()
	for _, name := range drawnNames {
		var open, fixed bool
		for _, b := range builds {
			if b.name == name && b.version > "2" {
				lacks := b.version > installed[name]
				open = open || lacks && (b.source == inSecurity || w == fromDebs)
				fixed = fixed || !lacks && b.source == inSecurity && w != fromDebs
			}
		}
		named := slices.Contains(leftOut, name)
		marked := slices.ContainsFunc(changes, func(one model.PackageChange) bool { return one.Name == name && one.Security })
		if installed[name] != "" && (open && !named || named && !open && w == security || marked != fixed) {
			h.Errorf("%s, %s: open %v, but named %v; fixed %v, but marked %v", w, name, open, named, fixed, marked)
		}
	}
}
