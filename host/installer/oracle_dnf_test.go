package installer

import (
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// drawRPMs returns packages that are installed in version 2, with some of the versions 2 to 4 in random repositories.
func drawRPMs(r *rand.Rand) []build {
	builds := []build{{"newa", "1", inMain, ""}, {"newb", "1", inVendor, pick(r, "", "Obsoletes: pf < 9", "Obsoletes: pf < 3")}}
	for i, name := range drawnNames {
		tied := i%2 == 1 && r.IntN(3) == 0
		for _, version := range []string{"2", "3", "4"} {
			b := build{name: name, version: version}
			other := drawnNames[(i+1+r.IntN(len(drawnNames)-1))%len(drawnNames)]
			if tied {
				b.fields = "Requires: " + drawnNames[i-1] + " = " + version + "\n"
			}
			if version == "2" {
				builds = append(builds, b)
			} else if r.IntN(2) == 0 {
				b.fields += pick(r, "Requires: newa", "Recommends: newa", "Requires: "+other+" >= 3", "Conflicts: "+other+" < 3", "Requires: nowhere")
			}
			if b.source = pick(r, inMain, inSecurity, inSecurity, inVendor, ""); b.source != "" {
				builds = append(builds, b)
			}
		}
	}
	return builds
}

// drawDnfSettings returns commands that configure dnf, and the excluded packages. pf, which newb may replace, is never excluded.
func drawDnfSettings(r *rand.Rand) (script string, exclude []string) {
	script = pick(r, "", "", repoSetting(inMain, "priority=10"), repoSetting(inVendor, "priority=10"),
		repoSetting(inVendor, "includepkgs=pa,pb,pc"), repoSetting(inSecurity, "excludepkgs=pa,pd-4*"))
	script += "echo '" + pick(r, "", "best=1", "install_weak_deps=0", "obsoletes=0") + "\n" +
		pick(r, "", "", "exclude="+pick(r, drawnNames...), "includepkgs=p*,other") + "' >>/etc/dnf/dnf.conf;"
	for _, name := range drawnNames[:5] {
		switch r.IntN(8) {
		case 0:
			script += "echo '" + pick(r, name+"-0:2-1.*", name+"-0:3*", "!"+name+"-0:4-1.*") + "' >>" + locks + ";"
		case 1:
			exclude = append(exclude, pick(r, name, name, name, "newa"))
		}
	}
	return script, exclude
}

func TestRealDnf_Oracle(t *testing.T) {
	onRealHosts(t, dnf.Manager{}, seeds(dnfSeeds), func(h *realHost, r *rand.Rand) {
		builds := drawRPMs(r)
		settings, exclude := drawDnfSettings(r)
		h.Logf("builds %q\nsettings %s\nexclude %s", builds, settings, exclude)
		h.config.Exclude = exclude
		h.redHat(builds)
		h.sh(settings + "cp -a /var/lib /var/saved")
		const restore = "rm -r /var/lib; cp -a /var/saved /var/lib;"
		for w, option := range map[way]string{everything: "", security: "--security"} {
			h.sh(restore + "dnf -y --nobest upgrade " + option + " --exclude=" + strings.Join(append(exclude, "theseus"), ","))
			want := h.installed()
			h.sh(restore)
			changes, leftOut, err := h.freeze(w)
			h.Logf("%s: %v, left out %v, error %v; dnf: %v", w, describe(changes), leftOut, err, want)
			h.Check(err)
			fakehost.Equal(h.Host, h.installExactly(changes), want)
			h.wantNamed(builds, w, changes, leftOut)
		}
	})
}
