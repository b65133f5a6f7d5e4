package installer

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/model"
)

func TestRealApt_Gather(t *testing.T) {
	type testCase struct {
		installed   pkgmgr.Versions // on the second host
		setUp, want string
	}
	archive := []build{{"dpkg:s390x", "1", inMain, ""}, {"base-files", "12.4", inMain, ""}, {"theseus", "2", inMain, ""},
		{"lib:s390x", "2", inSecurity, "Depends: awk"}, {"lib:s390x", "3", inBackports, ""}, {"lib", "9", "", ""},
		{"gawk", "1", inMain, "Provides: awk"}, {"mawk", "1", inMain, "Provides: awk"}, {"stuck", "2", inMain, "Depends: absent"},
		{"halted", "2", inMain, "Phased-Update-Percentage: 0"},
		{"meta", "2", inSecurity, "Depends: linux-image-2\nRecommends: gawk"}, {"linux-image-2", "2", inSecurity, ""}}
	onRealHosts(t, apt.Manager{}, map[string]testCase{
		"new kernel": {installed: pkgmgr.Versions{"meta:all": "1", "theseus:all": "1"}, setUp: pinCommand("lib", "version *", -1),
			want: "n1: 1 deb; n2: 2 debs; lib_2_s390x.deb linux-image-2_2_all.deb meta_2_all.deb."},
		"unknown package":  {installed: pkgmgr.Versions{"shop:all": "1"}, want: "warning: n2: updates may be missing...of shop;"},
		"kept back":        {installed: pkgmgr.Versions{"stuck:all": "1"}, want: "keeps back: stuck;"},
		"older release":    {installed: pkgmgr.Versions{"base-files:all": "11.1"}, want: "another release"},
		"newer release":    {installed: pkgmgr.Versions{"base-files:all": "13"}, want: "another release"},
		"Ubuntu":           {installed: pkgmgr.Versions{"base-files:all": "12ubuntu4.7"}, want: "another distribution"},
		"Ubuntu's sources": {installed: pkgmgr.Versions{}, setUp: "sed -i s/Debian/Ubuntu/ /var/repo/*/Release", want: "another distribution"},
		"Ubuntu, from a mirror without an origin": {installed: pkgmgr.Versions{"base-files:all": "12ubuntu4.7"},
			setUp: "sed -i /Origin/d /var/repo/*/Release", want: "another release"},
		"halted":      {installed: pkgmgr.Versions{"halted:all": "1"}, want: "keeps back: halted; n2: 0 debs"},
		"bad version": {installed: pkgmgr.Versions{"a:all": "1\nEssential: yes"}, want: "not a Debian package"},
		"silent host": {want: "n2: the list lacks"},
		"changed deb": {installed: pkgmgr.Versions{}, setUp: "sed -i s/none/nine/ /var/repo/*/lib_2.deb", want: "Failed to fetch...lib_2.deb"},
		"unsigned":    {installed: pkgmgr.Versions{}, setUp: "sed -i 's/.trusted=yes.//' /etc/apt/sources.list", want: "not signed"},
	}, func(h *realHost, c testCase) {
		h.debian(archive)
		h.sh(c.setUp)
		hosts := []model.Host{{Name: "n1"}, {Name: "n2"}}
		hosts[0].Installed = pkgmgr.Versions{"dpkg:s390x": "1", "lib:s390x": "1", "mawk:all": "1", "base-files:all": "12.4"}
		hosts[1].Installed = c.installed
		if c.installed != nil {
			c.installed["dpkg:s390x"] = "1"
		}
		var told string
		dir, err := apt.Gatherer{Dir: "/var/gather", Tell: func(text string) { told += text + "; " }}.Gather(h.Context(), hosts)
		if err == nil {
			told += h.sh("cd "+dir+"; echo *") + "."
		}
		h.Says(fmt.Sprint(told, err), c.want)
	})
}
